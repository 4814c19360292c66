"""The values of Task and just that lose to the environment. The expected ones are those of Task 3.51 and just 1.48."""

from fnmatch import fnmatchcase

import pytest

from factorywager.errors import ConflictError
from factorywager.project.dotenv.checks.other_setters import list_setter_warnings
from factorywager.project.survey.defaults import find_defaults, find_files_with_defaults
from factorywager.project.survey.scripts.modes import find_modes
from factorywager.project.survey.tasks.outline import read_reachable_text
from factorywager.project.survey.tasks.task_runners import find_started_tasks

from ..dotenv.checkout import COMMENT, DJANGO, TEST_DEFAULT, TEST_FILE, Checkout

_LOADS = "dotenv: [.env]\n"
_OTHER_TASKS = """\
  build: go build
  test:unit: go test
  test:ci: {cmds: [{task: test}]}
  test:all: {deps: [test:ci]}
"""


def _format_taskfile(task: str, definition: str, top: str = _LOADS) -> str:
    return f"version: '3'\n{top}tasks:\n{_OTHER_TASKS}  {task}:\n    {definition}\n"


@pytest.mark.parametrize(
    ("definition", "top", "is_default"),
    [
        ("env: {KEY: own}", _LOADS, True),
        ("env:\n      KEY:\n        sh: cat key", _LOADS, True),
        ("env: *shared", "x: &shared {KEY: own}\n", True),
        ("cmd: go test", "env: {KEY: own}\n", True),
        ("env: {KEY: '{{.TEST_KEY}}'}", _LOADS, True),
        ("env: {KEY: '{{.KEY}}'}", "vars: {KEY: own}\n", True),
        ("env: {KEY: '{{.KEY | default 1}}'}", "", True),
        ("env: {KEY: '{{.KEY | default 1}}'}", _LOADS, False),
        ("env: {KEY: '{{.KEY}}'}", "", False),
        ("env: {KEY: '{{env \"KEY\"}}'}", "", False),
        ("env: {KEY: '{{.DB}}'}\n    vars: {DB: '{{.DB | default .KEY}}'}", _LOADS, False),
        ("env: {KEY: '{{.DB}}'}\n    vars: {DB: '{{.KEY}}_test'}", _LOADS, True),
        ("vars: {KEY: own}", _LOADS, False),
        ("env: [KEY", _LOADS, False),
    ],
)
def test_a_taskfile_has_a_default_if_env_gives_a_variable_its_own_value(
    definition: str, top: str, is_default: bool
) -> None:
    text = _format_taskfile("test", definition, top)
    assert find_defaults("/shop/tasks/go.yml", "/shop", text) == ({"KEY"} if is_default else set())


@pytest.mark.parametrize(
    ("text", "is_default"),
    [
        ('export KEY := env("KEY", "own")', True),
        ("key := env_var_or_default('KEY', 'own')", True),
        ('set dotenv-load\nkey := env("KEY", "own")', False),
        ('key := env("KEY", "")', False),
    ],
)
def test_a_justfile_has_a_default_unless_just_loads_the_dotenv_file(text: str, is_default: bool) -> None:
    assert find_defaults("/shop/justfile", "/shop", text) == ({"KEY"} if is_default else set())


@pytest.mark.parametrize(
    ("task", "command", "value", "message"),
    [
        ("test", "task test", None, None),
        ("test", "task test:all", None, None),
        ("test", "task test -- -run Login", None, None),
        ("deploy", "task deploy", None, None),
        ("deploy", "timeout 60 task deploy", None, None),
        ("test", "task build test", None, "warning: KEY is set in Taskfile.yml, so the stored value is not passed"),
        ("test", "task test:unit", "dev", None),
        ("deploy", "go test", "dev", None),
        ("test", "task build", "dev", None),
        ("test", "task build -- createdb test", "dev", None),
        ("deploy", "task test", "dev", "note: KEY is also set in Taskfile.yml"),
    ],
)
def test_run_leaves_a_variable_to_the_taskfile_only_if_a_started_task_has_its_own_value(
    shop: Checkout, task: str, command: str, value: str | None, message: str | None
) -> None:
    files = {**COMMENT, "Taskfile.yml": _format_taskfile(task, "env: {KEY: own}")}
    shop.add(files, "godotenv", toml='others = ["Taskfile.yml"]')
    recorded = find_files_with_defaults(str(shop.root), ["KEY"], [str(shop.root / ".env")])
    assert recorded == [str(shop.root / "Taskfile.yml")]

    delivered = shop.deliver(command)
    assert delivered.variables.get("KEY") == value
    delivered.assert_messages(message)


@pytest.mark.parametrize(("toml", "fix"), [("", "run `fw import`"), ('others = ["Taskfile.yml"]', "to accept this")])
def test_check_advises_an_import_until_the_manifest_lists_the_taskfile(shop: Checkout, toml: str, fix: str) -> None:
    shop.add({**COMMENT, "Taskfile.yml": _format_taskfile("test", "env: {KEY: own}")}, "godotenv", toml=toml)
    [warning] = list_setter_warnings(shop.open().dotenv.layout_by_variable["KEY"], ["KEY"])
    assert fix in warning


_TASKS = """\
version: '3'
includes: {api: ./api, again: {taskfile: ., optional: true}}
tasks:
  default: {cmds: [{task: ci}]}
  ci: {deps: [lint], cmds: [{task: test}]}
  shell: task --silent test
  remote: {cmds: [{task: 'api:ci'}]}
  test: {aliases: [t], env: {KEY: own}, cmd: go test}
  test:browser: {aliases: [e2e], cmd: go test}
  check: {env: {KEY: own}, cmd: CGO_ENABLED=0 go test ./...}
  lint: {desc: run this task before task test, cmd: echo then try task-test}
  generate:spec: swag init
  dev: {deps: [lint, 'generate:spec'], env: {PORT: 80}, cmds: ['echo "Run task test first"', air --exclude test]}
"""
_API_TASKS = "version: '3'\ntasks:\n  ci: {deps: [{task: ':test'}]}"
_SHARED_VALUE = "version: '3'\nenv: {KEY: '{{.KEY | default \"own\"}}'}\ntasks:\n  test: go test"
_RECIPES = """\
db := env("KEY", "own")
url := db + "?sslmode=disable"
alias t := test-db

ci: lint test-db

migrate target="up":
    migrate -database {{db}} {{target}}

test: migrate
    go test ./...

test-db:
    @echo start

    KEY={{ url }} go test ./...

lint:
    go vet
"""


def _is_withheld(shop: Checkout, files: dict[str, str], command: str) -> bool:
    """Whether the command goes without the secret. The first file has the default."""
    shop.add({**COMMENT, **files}, "godotenv", toml=f'others = ["{next(iter(files))}"]')
    delivered = shop.deliver(command)
    is_withheld = "KEY" not in delivered.variables
    assert is_withheld or not any("the stored value is not passed" in message for message in delivered.messages)
    return is_withheld


@pytest.mark.parametrize(
    "command",
    [
        *("task ci", "task", "task --silent", "task shell", "task t", "task check", "task remote", "task api:ci"),
        *("go tool task ci", "task --taskfile Taskfile.yml ci", "npm run verify"),
    ],
)
def test_a_test_task_keeps_its_value_however_it_is_started(shop: Checkout, command: str) -> None:
    package = '{"scripts": {"verify": "tsc && task ci"}}'
    assert _is_withheld(
        shop, {"Taskfile.yml": _TASKS, "api/Taskfile.yml": _API_TASKS, "package.json": package}, command
    )


@pytest.mark.parametrize("command", ["task e2e", "task dev", "task lint", "task --list", "python manage.py task"])
def test_a_command_that_starts_no_task_with_its_own_value_gets_the_secret(shop: Checkout, command: str) -> None:
    assert not _is_withheld(shop, {"Taskfile.yml": _TASKS}, command)


@pytest.mark.parametrize(("command", "expected"), [("task ci", {"test"}), ("task dev", set())])
def test_the_started_tasks_show_the_mode_from_a_folder_below(shop: Checkout, command: str, expected: set[str]) -> None:
    shop.write({"Taskfile.yml": _TASKS})
    assert find_modes(command.split(), {}, str(shop.root / "cmd")) == expected


@pytest.mark.parametrize(
    ("command", "files", "is_withheld"),
    [
        ("task test", {}, True),
        ("go test ./internal/task -v", {}, False),
        ("go test", {"Makefile": "test:\n\ttask test"}, False),
        ("dotnet test", {}, False),
        ("make test", {"Makefile": "# Unlike task test\ntest:\n\tgo test"}, False),
        ("make test", {"Makefile": "test:\n\t@task test"}, True),
        ("npm test", {"package.json": '{"scripts": {"test": "task test"}}'}, True),
        ("npm test", {"package.json": '{"scripts": {"test": "jest"}}'}, False),
        ("sh test.sh", {"test.sh": "sh ci/all.sh", "ci/all.sh": "task test"}, True),
        ("python test.py", {"test.py": "subprocess.run(['task', 'test'])"}, True),
        ("just test", {"justfile": "test:\n    task test"}, True),
    ],
)
def test_a_taskfile_applies_only_if_the_command_may_start_task(
    shop: Checkout, command: str, files: dict[str, str], is_withheld: bool
) -> None:
    assert _is_withheld(shop, {"Taskfile.yml": _SHARED_VALUE, **files}, command) is is_withheld


@pytest.mark.parametrize(
    ("text", "command", "is_withheld"),
    [
        (_RECIPES, "just test", True),
        (_RECIPES, "just migrate", False),
        (_RECIPES, "go test", False),
        (_RECIPES, "just test-db", True),
        (_RECIPES, "just t", True),
        (_RECIPES, "just ci", True),
        (_RECIPES, "just", True),
        (_RECIPES.replace("\n", "\r\n"), "just ci", True),
        (f"export {_RECIPES}", "just test", True),
        (f"export {_RECIPES}", "go test", False),
        (f"set export\n{_RECIPES}", "just test", True),
        ("test:\n    KEY=${KEY:-own} go test", "just test", True),
    ],
    ids=lambda value: str(value)[:14],
)
def test_a_default_of_just_applies_only_if_it_is_exported_or_used_in_a_test_run(
    shop: Checkout, text: str, command: str, is_withheld: bool
) -> None:
    assert _is_withheld(shop, {"justfile": text}, command) is is_withheld


_HELPERS = """\
db := env("KEY", "own")

test: (_suite "unit")

_suite name:
    KEY={{ db }} go run ./cmd/{{ name }}

e2e: reset-db
    go test ./e2e

reset-db:
    psql {{ db }}

seed:
    KEY={{ db }} go run ./seed

serve:
    go run .
"""


@pytest.mark.parametrize(
    ("command", "is_withheld"),
    [("just test", True), ("just e2e", True), ("just seed", True), ("just serve", False), ("just reset-db", False)],
)
def test_a_recipe_keeps_its_default_if_it_assigns_it_or_helps_tests(
    shop: Checkout, command: str, is_withheld: bool
) -> None:
    assert _is_withheld(shop, {"justfile": _HELPERS}, command) is is_withheld


@pytest.mark.parametrize(
    ("step", "is_withheld"),
    [
        ("timeout 60 task test:db", True),
        ("./scripts/retry.sh 3 task --silent test:db", True),
        ("{task: 'test:{{.SUITE}}'}", True),
        ("{for: [build, 'test:db'], task: '{{.ITEM}}'}", True),
        ("{task: 'seed:{{.TARGET}}'}", False),
        ("echo next run task test:db", False),
        ("docker compose exec app task test:db", False),
    ],
)
def test_a_task_is_followed_through_launchers_and_templates(shop: Checkout, step: str, is_withheld: bool) -> None:
    own = "{env: {KEY: own}, cmd: go run .}"
    text = _format_taskfile("all", f"cmds:\n      - {step}\n  test:db: {own}\n  seed:local: {own}", top="")
    assert _is_withheld(shop, {"Taskfile.yml": text}, "task all") is is_withheld


@pytest.mark.parametrize(("step", "is_withheld"), [("{task: seed}", True), ("task seed", False)])
def test_a_second_process_of_task_gets_the_first_one_s_dotenv_file(
    shop: Checkout, step: str, is_withheld: bool
) -> None:
    text = _format_taskfile("dev", f"cmds: [{step}, air]\n  seed: {{env: {{KEY: own}}, cmd: go run .}}")
    assert _is_withheld(shop, {"Taskfile.yml": text}, "task dev") is is_withheld


_STEPS = """\
tasks:
  test: pytest
  test:own: {dotenv: [.env.test], cmd: pytest}
  db:test-connection: python ping.py
  migrate: python migrate.py
  dev: {deps: ['db:test-connection'], cmd: python app.py}
  deploy: {deps: [test], cmd: python deploy.py}
  release: {deps: ['test:own'], cmd: python deploy.py}
  ci: {deps: [migrate, test]}
"""
_WARNING = "warning: KEY is set in *, so the stored value is not passed"


@pytest.mark.parametrize("files", [TEST_DEFAULT, TEST_FILE], ids=["conftest", "file"])
@pytest.mark.parametrize(
    ("top", "task", "is_withheld"),
    [
        (_LOADS, "dev", False),
        (_LOADS, "deploy", False),
        (_LOADS, "ci", False),
        (_LOADS, "release", True),
        (_LOADS, "test", True),
        ("", "dev", False),
        ("", "ci", True),
        ("dotenv: [.env.test, .env]\n", "deploy", True),
    ],
)
def test_a_task_that_starts_tests_keeps_its_secrets_only_if_task_gave_them_to_the_tests_too(
    shop: Checkout, files: dict[str, str], top: str, task: str, is_withheld: bool
) -> None:
    shop.add({**COMMENT, **files, "Taskfile.yml": f"version: '3'\n{top}{_STEPS}"}, DJANGO)
    delivered = shop.deliver(f"task {task}")
    assert ("KEY" not in delivered.variables) is is_withheld
    assert any(fnmatchcase(message, _WARNING) for message in delivered.messages) is is_withheld


@pytest.mark.parametrize("top", ["", "dotenv: [.env.local]\n"])
def test_a_task_that_needs_the_secret_after_tests_with_their_own_value_stops(shop: Checkout, top: str) -> None:
    shop.add({**COMMENT, **TEST_DEFAULT, "Taskfile.yml": f"version: '3'\n{top}{_STEPS}"}, DJANGO)
    with pytest.raises(ConflictError, match="one environment cannot have both"):
        shop.deliver("task deploy")


def test_a_recipe_that_starts_tests_keeps_its_secrets_if_just_gave_them_to_the_tests_too(shop: Checkout) -> None:
    text = "set dotenv-load\n\ndeploy: test\n    python deploy.py\n\ntest:\n    pytest"
    shop.add({**COMMENT, **TEST_DEFAULT, "justfile": text}, DJANGO)
    assert "KEY" in shop.deliver("just deploy").variables


@pytest.mark.parametrize(("switch", "value"), [("1", "dev"), ("0", None)])
def test_a_taskfile_sets_no_default_if_the_project_lets_it_win_over_the_environment(
    shop: Checkout, switch: str, value: str | None
) -> None:
    files = {"Taskfile.yml": _format_taskfile("test", "env: {KEY: own}\n    cmd: go test")}
    files[".taskrc.yml"] = f"experiments:\n  ENV_PRECEDENCE: {switch}"
    shop.add({**COMMENT, **files}, "godotenv", toml='others = ["Taskfile.yml"]')
    delivered = shop.deliver("task test")
    assert delivered.variables.get("KEY") == value
    delivered.assert_messages()


def test_a_task_keeps_its_value_before_the_manifest_lists_the_taskfile(shop: Checkout) -> None:
    shop.add({**COMMENT, "Taskfile.yml": _format_taskfile("seed", "env: {KEY: own}")}, "godotenv")
    assert "KEY" not in shop.deliver("task seed").variables


@pytest.mark.parametrize(
    ("step", "command", "is_withheld"),
    [("migrate", "task dev", False), ("migrate", "task migrate", True), ("test", "task dev", True)],
)
def test_a_step_that_may_build_the_same_value_does_not_take_the_app_s_secret(
    shop: Checkout, step: str, command: str, is_withheld: bool
) -> None:
    own = "{env: {KEY: 'db://{{.HOST}}'}, cmd: go run .}"
    text = _format_taskfile("dev", f"deps: [{step}]\n    cmd: air\n  {step}: {own}")
    assert _is_withheld(shop, {"Taskfile.yml": text}, command) is is_withheld


@pytest.mark.parametrize(
    ("loaders", "command", "value"),
    [
        ("godotenv", "just dev", None),
        ("godotenv", "just -E .env dev", "dev"),
        ("godotenv shell", "just dev", "dev"),
        ("", "just dev", "dev"),
        ("", "just test", None),
    ],
)
def test_only_tests_keep_a_default_over_which_an_exported_dotenv_file_may_have_won(
    shop: Checkout, loaders: str, command: str, value: str | None
) -> None:
    text = 'export KEY := env("KEY", "own")\ndev:\n    air\ntest:\n    go test'
    shop.add({**COMMENT, "justfile": text}, loaders, toml='others = ["justfile"]')
    assert shop.deliver(command).variables.get("KEY") == value


_MAKEFILE = """\
ci: lint check ## everything
\t@echo done

check:
\t@task t

all:
\t$(MAKE) ci

serve:
ifdef SEED
\ttask t
endif
\ttask dev
"""


@pytest.mark.parametrize(
    ("first_line", "command", "is_withheld"),
    [
        ("", "make ci", True),
        ("", "make", True),
        ("", "make all", True),
        ("", "make serve", False),
        ("", "make -C api ci", False),
        ("include .env", "make ci", False),
    ],
)
def test_a_task_keeps_its_value_below_make(shop: Checkout, first_line: str, command: str, is_withheld: bool) -> None:
    files = {"Taskfile.yml": _TASKS, "Makefile": f"{first_line}\n{_MAKEFILE}"}
    assert _is_withheld(shop, files, command) is is_withheld


_PLAIN_TASKS = """\
version: '3'
tasks:
  dev:
    deps: [generate]
    cmds: [go run .]
  generate: go generate
  test:
    env: {KEY: own}
    cmd: go test
"""


def test_run_parses_no_taskfile_if_the_started_tasks_cannot_matter(shop: Checkout, monkeypatch) -> None:
    text = _PLAIN_TASKS.replace("KEY", "OTHER")
    shop.add({".env": "KEY=dev # comment\nPORT=80", "Taskfile.yml": text}, "godotenv")
    monkeypatch.delattr("factorywager.formats.structured.yaml_tree.read_documents")
    assert shop.deliver("task dev").variables == {"KEY": "dev", "PORT": "80"}


@pytest.mark.parametrize(
    ("tasks", "files"),
    [
        ("  start: {deps: [middle]}\n  middle: {deps: [own]}", {}),
        ("  other: {aliases: [start], deps: [own]}", {}),
        ("  sta*: {deps: [own]}", {}),
        ("  other: &shared {deps: [own]}\n  start: *shared", {}),
        ("  start: {cmds: [{for: [wn], task: 'o{{.ITEM}}'}]}", {}),
        ("  start: task -d api", {"api/Taskfile.yml": "version: '3'\ntasks:\n  default: {env: {KEY: x}, cmd: air}"}),
        ("  start: npm run go", {"package.json": '{"scripts": {"go": "task own"}}'}),
        ("  start: make go", {"Makefile": "go:\n\ttask own"}),
        ("  start: air\nenv: {KEY: x}", {}),
        ("  start: air\nincludes: {a: a.yml}", {"a.yml": "version: '3'\nenv: {KEY: x}\ntasks: {}"}),
    ],
)
def test_the_outline_of_a_taskfile_misses_no_started_task(shop: Checkout, tasks: str, files: dict[str, str]) -> None:
    shop.write({"Taskfile.yml": f"version: '3'\ntasks:\n  own: {{env: {{KEY: x}}, cmd: air}}\n{tasks}", **files})
    argv = ["task", "start"]
    assert any("KEY" in task.assigned for task in find_started_tasks(argv, str(shop.root)))
    text = read_reachable_text(argv, str(shop.root))
    assert text is None or "KEY" in text
