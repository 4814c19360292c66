"""A line that equals the committed example is not a secret: `import` keeps it in the file and reports it."""

import sys
from contextlib import closing

import pytest

from harness.shell import Question, Shell

from .workshop import DJANGO, NEXT, OTHER, SECRET, commit, import_files, read, run_env, write

pytestmark = pytest.mark.external

URL = "postgresql://postgres:postgres@localhost:5432/api"
SAMPLE = f"DATABASE_URL={URL}\n"
REAL = f"API_TOKEN={SECRET}\n"
GITHUB_TOKEN = "ghp_" + "u8Kq2Zr7Lx9Vb3Nc6Kd1Wm5Tg4Hs0Jp2Ye7A"


def commit_example(command, text=SAMPLE, name=".env.example"):
    write(command, {name: text, ".gitignore": ".env\n.env.local\n.env.production\n"})
    commit(command, name, ".gitignore")


def run_later_commands(command):
    """All that the commands of the second day print."""
    results = [command.fw(line) for line in ("check", "status", "run -- true", "setup")]
    return "".join(done.err + done.text for done in results)


@pytest.mark.parametrize(
    "name",
    [
        ".env.sample",
        ".env.template",
        ".env.dist",
        "example.env",
        ".env.production.example",
        "env.example",
        "docker/.env_example",
    ],
)
def test_every_common_example_file_name_is_recognized(command, name):
    commit_example(command, name=name)
    said = import_files(command, {".env": SAMPLE + REAL})
    assert f"the committed {name} has the same value:\n  DATABASE_URL\n" in said
    assert SAMPLE in read(command, ".env")
    assert SECRET not in read(command, ".env")


@pytest.mark.parametrize(
    "line", [f'DATABASE_URL="{URL}"\n', f"export DATABASE_URL='{URL}'\r\n", f"DATABASE_URL={URL} # local\n"]
)
@pytest.mark.parametrize("example", [SAMPLE, f'# DATABASE_URL = "{URL}" # optional\r\n'])
def test_import_keeps_a_value_equal_to_env_example_regardless_of_quotes_and_comments(command, line, example):
    commit_example(command, example)
    assert "DATABASE_URL" in import_files(command, {".env": line + REAL}, ".env")
    assert line in read(command, ".env")


@pytest.mark.long
def test_later_commands_do_not_warn_of_a_value_equal_to_the_example(command):
    samples = f'{SAMPLE}AI_MODEL="@cf/qwen/qwen3-30b-a3b-fp8"\nSESSION_SECRET={OTHER}\n# psql postgres://app:Tr0ub4dor9x@db/app\n'
    commit_example(command, f"{samples}API_TOKEN=\n")
    said = import_files(command, {".env": samples + REAL, "app.py": "import os\nos.environ['SESSION_SECRET']\n"})
    assert "may be a real key for SESSION_SECRET, which" in said
    assert run_env(command)["DATABASE_URL"] == URL
    for _ in ("the author", "a colleague"):
        said = run_later_commands(command)
        assert not [word for word in ("DATABASE_URL", "AI_MODEL", "SESSION_SECRET", "warning") if word in said], said
        (command.directory / ".env").unlink()
        command.fw("setup")


def test_import_with_only_option_moves_a_value_that_equals_the_example_file(command):
    commit_example(command)
    said = import_files(command, {".env": SAMPLE}, "--only", "DATABASE_URL")
    assert "warning" not in said
    assert URL not in read(command, ".env")
    assert run_env(command)["DATABASE_URL"] == URL


@pytest.mark.long
def test_interactive_import_labels_a_value_equal_to_env_example_and_moves_it_if_chosen(command):
    commit_example(command)
    write(command, {".env": SAMPLE + REAL})
    questions = [Question("[Y/n/choose]: ", "choose"), Question("Move which?", "* 2")]
    with closing(Shell(command.env, command.directory)) as shell:
        shown = shell.type(f"{sys.executable} -m factorywager import", questions)
    assert "2   DATABASE_URL  (same as in .env.example)" in shown.text
    assert URL not in read(command, ".env")


@pytest.mark.parametrize("options", [(), ("--dry-run",)])
def test_import_lists_values_equal_to_the_example_even_if_nothing_moves(command, options):
    commit_example(command)
    said = import_files(command, {".env": SAMPLE}, *options)
    assert "  DATABASE_URL\n" in said
    assert "No secrets to move yet." in said
    (left,) = command.fw("import --json", *options).json()["left"]
    assert (left["variable"], left["why"]) == ("DATABASE_URL", "the same as the committed example")


@pytest.mark.parametrize("state", ["no git", "untracked", "edited"])
def test_import_moves_a_secret_whose_equal_value_in_env_example_is_not_committed(command, state):
    if state != "no git":
        commit_example(command, "API_TOKEN=\n", ".env.example" if state == "edited" else "README")
    said = import_files(command, {".env": REAL, ".env.example": REAL})
    assert ".env.example has the same value for API_TOKEN" in said
    assert SECRET not in read(command, ".env")
    write(command, {".env": REAL})
    assert "API_TOKEN" in command.fw("check").err
    import_files(command, {})
    assert SECRET not in read(command, ".env")


def test_an_issued_token_in_the_example_is_reported_until_it_is_fixed(command):
    commit_example(command, f"GH_TOKEN={GITHUB_TOKEN}\n")
    said = import_files(command, {".env": f"GH_TOKEN={GITHUB_TOKEN}\n{REAL}"})
    for text in (said, command.fw("check").err, command.fw("scan .").err):
        assert ".env.example is committed with what may be a real key for GH_TOKEN" in text
        assert GITHUB_TOKEN not in text


def test_import_moves_a_secret_whose_line_follows_a_sample_line_for_the_same_variable(command):
    commit_example(command, "API_TOKEN=supersecret\n")
    import_files(command, {".env": f"API_TOKEN=supersecret\n{REAL}"})
    assert run_env(command)["API_TOKEN"] == SECRET


def test_each_app_of_a_monorepo_is_compared_with_its_example(command):
    write(command, {"package.json": '{"workspaces": ["apps/*"]}', "apps/api/package.json": "{}"})
    commit_example(command, name="apps/api/.env.example")
    said = import_files(command, {"apps/api/.env": SAMPLE + REAL})
    assert "the committed apps/api/.env.example" in said
    assert SAMPLE in read(command, "apps/api/.env")


@pytest.mark.long
@pytest.mark.parametrize(
    ("project", "file"),
    [({}, ".env.local"), (NEXT, ".env.local"), ({}, ".env.production"), (DJANGO, ".env.production")],
)
def test_import_moves_a_real_value_from_env_local_or_production_if_dotenv_has_the_sample(command, project, file):
    commit_example(command)
    real = f"DATABASE_URL=postgres://app:{SECRET}@db.internal/app\n"
    import_files(command, {**project, ".env": f"{SAMPLE}KEY_SECRET={OTHER}\n", file: real}, ".env", file)
    assert SECRET not in read(command, file)
    assert (SECRET in str(run_env(command))) is (file == ".env.local")
    said = run_later_commands(command)
    assert "warning" not in said, said
