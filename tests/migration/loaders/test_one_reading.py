"""Every command reads a line as the project's real loader does, or names it."""

import json
import random
import re
import subprocess
import sys
from collections.abc import Collection, Mapping

import pytest

from harness.command_line import CommandLine
from harness.imported import Project, make_secret
from harness.in_process import fw
from harness.loader_apps import APPS
from harness.loaders import Values, build_environment, parse_output
from harness.runner import Result

pytestmark = [pytest.mark.long, pytest.mark.external]

LOADERS = ("dotenv", "next", "python-dotenv", "compose", "bash")
TOKEN = make_secret("API_TOKEN")
# In these lines, N stands for the name and W for a random word, which is not the name of a program.
ORDINARY = ("N=W", 'N="W W"', "N='W # W'", "export N=W", "N=W # note", 'N="https://W/?a=1&b=2"', 'N="W\nW"', 'N="W\'s"')
ORDINARY += ('N=\'{"id": "W"}\'', 'N="W\\nW"')
AWKWARD = ('N="W\\$x"', "N=W\\$x", "N='W$x'", "N=W$x", 'N="C:\\temp\\build"', 'N="W ${name}"', "N=W#W", "N=~/W")
AWKWARD += ('N="W \\"W\\""', "N=http://${HOST}/W", "N=$HOST/W", "N='${HOST}'", "N=${name:-W}", "N= # note", "N = W")
MISQUOTED = ('N="{"id":"W"}"', 'N="{"id":"W\\nW"}" # note', 'N="{"id":"#W"}"', 'N="W"W')  # Compose rejects the file
NOT_FOR_SHELLS = ("N=`W`", "N: W", "N=W W", "N=W$$x")
PIECES = ("W", "W", "#", "=", "/", "é", "\\n", "\\t", "\\\\W", "\\$W", "${HOST}", "%", "@", "{W}")


def _draw_lines(loader: str, prefix: str) -> dict[str, str]:
    """Return the lines by variable, in a random order. The names of the ordinary ones end in ``_OK``."""
    shapes = [*AWKWARD, *(() if loader == "compose" else MISQUOTED), *(() if loader == "bash" else NOT_FOR_SHELLS)]
    for quote in ("", "'", '"') * 3:
        shapes.append(f"N={quote}W{''.join(random.choices(PIECES, k=3))}{quote}")
    named = [(f"{prefix}{number}", shape) for number, shape in enumerate(shapes)]
    named += [(f"{prefix}{number}_OK", shape) for number, shape in enumerate(ORDINARY)]
    random.shuffle(named)
    return {name: shape.replace("W", f"zq{random.randrange(100)}").replace("N", name) for name, shape in named}


def _compare(got: Values, expected: Values, messages: str, lines: Mapping[str, str]) -> list[object]:
    """Return the wrong values that no message names, and the ordinary lines that are wrong or have a warning."""
    rows = [row for row in messages.splitlines() if "using the plaintext" not in row and "inherited" not in row]
    named = set(re.findall(r"\w+", " ".join(rows)))
    wrong = [name for name in expected if (got.get(name) or "") != (expected[name] or "") and name not in named]
    noisy = [name for name in expected if name.endswith("_OK") and name in named]
    return [(lines[name], expected[name], got.get(name)) for name in wrong + noisy]


def _declare(project: Project, names: Collection[str]) -> None:
    manifest = project.root / "factorywager.toml"
    declarations = "".join(f"{name} = {{ required = false }}\n" for name in names)
    profiles = "".join(f'[profiles.{name}]\ninherits = ["default"]\n' for name in ("staging", "production"))
    manifest.write_text(manifest.read_text().replace("[secrets]\n", f"[secrets]\n{declarations}") + profiles)


@pytest.mark.parametrize("loader", LOADERS)
def test_commands_agree_with_the_loader(loader: str, command: CommandLine, monkeypatch: pytest.MonkeyPatch) -> None:
    probe = APPS[loader].probe
    declared = _draw_lines(loader, "D")
    lines = _draw_lines(loader, "S") | declared
    project = Project(command, {**APPS[loader].files, ".env": f"API_TOKEN={TOKEN}\n"}, lines)
    project.run_import(moved={"API_TOKEN": TOKEN})
    _declare(project, declared)
    dotenv = project.root / ".env"
    imported = dotenv.read_text()
    text = "\n".join(["HOST=localhost", *lines.values(), ""])
    dotenv.write_text(imported + text)
    expected = project.read(probe, through_fw=False)

    def check(done: Result, got: Values) -> None:
        assert _compare(got, expected, done.err, lines) == [], done.err

    def check_run(*options: str, mode: str = "development") -> None:
        done = command.fw("run", *options, "--", *probe.build_command(project.root, lines), env=build_environment(mode))
        check(done, parse_output(done.out, lines))

    check_run()
    done = command.fw("export --secrets --format json")
    check(done, done.json())

    monkeypatch.chdir(project.root)
    for name, value in command.env.items():
        monkeypatch.setenv(name, value)
    for name in random.sample(sorted(lines), 25):
        done = fw("get", name, status=(0, 3))  # some of the random lines set nothing
        assert _compare({name: done.text.removesuffix("\n")}, {name: expected[name]}, done.err, lines) == []

    dotenv.write_text(imported)
    (project.root / ".env.staging").write_text(text)
    check_run("--profile", "default,staging")
    if loader == "next":  # it reads this file itself, and expands the variables of `run` again
        (project.root / ".env.staging").rename(project.root / ".env.production")
        words = probe.build_command(project.root, lines)
        done = command.fw("run --profile default,production --", *words, env=build_environment("production"))
        doubts = "\n".join(row for row in done.err.splitlines() if "differently" in row)
        assert _compare(parse_output(done.out, lines), expected, doubts, lines) == []


@pytest.mark.parametrize(
    ("loader", "written"),
    [("next", ['"{"id":"shop","key":"a\\nb"}"', '"k29Xq\\$x"', '"C:\\temp\\build"']), ("dotenv", ["Hello ${name}"])],
)
def test_unambiguous_lines_are_exported_without_a_warning(
    loader: str, written: list[str], command: CommandLine
) -> None:
    probe = APPS[loader].probe
    lines = {f"V{number}": text for number, text in enumerate(written)}
    text = "".join(f"{name}={text}\n" for name, text in lines.items())
    project = Project(command, {**APPS[loader].files, ".env": f"API_TOKEN={TOKEN}\n{text}"}, lines)
    expected = project.read(probe, through_fw=False)
    command.fw("import --only API_TOKEN")

    done = command.fw("export --secrets --format json")
    assert (done.json(), done.err) == ({**expected, "API_TOKEN": TOKEN}, "")
    script = command.fw("export").text + '\nexec "$@"'
    output = project.start(["sh", "-c", script, "sh", *probe.build_command(project.root, lines)], {}, through_fw=False)
    assert parse_output(output, lines) == expected


@pytest.mark.parametrize(
    ("form", "load"), [("dotenv", "cp out .env"), ("docker", "export $(grep -v '^#' out)"), ("sh", ". ./out")]
)
def test_next_reads_an_escaped_dollar_from_an_exported_file(form: str, load: str, command: CommandLine) -> None:
    project = Project(command, {**APPS["next"].files, ".env": f"API_TOKEN={TOKEN}\nPRICE=x\\$y\n"}, ["PRICE"])
    command.fw("import")
    assert "kept the backslash" in command.fw("export --format", form, "-o", "out").err
    app = APPS["next"].probe.build_command(project.root, ["PRICE"])
    output = project.start(["sh", "-c", f'{load}; exec "$@"', "sh", *app], {}, through_fw=False)
    assert parse_output(output, ["PRICE"]) == {"PRICE": "x$y"}


@pytest.mark.parametrize("loader", ["next", "python-dotenv", None])
def test_a_misquoted_line_does_not_stop_an_import(loader: str | None, command: CommandLine) -> None:
    secret = make_secret("SERVICE_SECRET")
    value = f'{{"id":"shop","key":"{secret}"}}'
    text = f'SERVICE_SECRET="{value}" # from Vercel\nAPI_TOKEN={TOKEN}\n'
    project = Project(command, {**(APPS[loader].files if loader else {}), ".env": text}, [])
    dotenv = project.root / ".env"
    command.fw("secret migrate .env --format dotenv --all", status=14)
    if loader == "next":
        project.run_import(".env", moved={"API_TOKEN": TOKEN, "SERVICE_SECRET": secret})
    else:
        assert "single quotes" in project.run_import(moved={"API_TOKEN": TOKEN}, kept={"SERVICE_SECRET": secret})
    assert command.fw("get SERVICE_SECRET").text.strip() == value

    dotenv.write_text(dotenv.read_text() + "PORT=1\n")
    command.fw("import --undo")
    assert dotenv.read_text() == text + "PORT=1\n"


def test_compose_blocks_the_import_only_of_variables_that_it_uses(command: CommandLine) -> None:
    secrets = {name: make_secret(name) for name in ("SECRET_KEY", "API_TOKEN", "DEEP_TOKEN", "PART_TOKEN")}
    files = {
        **APPS["python-dotenv"].files,
        **APPS["compose"].files,
        "deploy/local/stack.yml": "services:\n  worker:\n    environment: [DEEP_TOKEN]\n",
        ".env": "".join(f"{name}={secret}$x(2\n" for name, secret in secrets.items()) + "URL=a/${PART_TOKEN}\n",
    }
    project = Project(command, files, secrets)
    project.record(APPS["python-dotenv"].probe, {"plain": {}})
    project.run_import(moved={"SECRET_KEY": secrets.pop("SECRET_KEY")}, kept=secrets)
    assert project.find_differences() == ""


def test_a_worktree_follows_a_link_to_the_main_dotenv_and_warns_of_other_links(command: CommandLine) -> None:
    text = f"API_TOKEN={TOKEN}\nPORT=3000\nURL=http://app:${{API_TOKEN}}@localhost\n"
    project = Project(command, {".env": text}, ["API_TOKEN", "PORT", "URL"])
    expected = project.read(APPS["python-dotenv"].probe, through_fw=False)
    project.run_import(moved={"API_TOKEN": TOKEN})
    worktree = project.root / "worktree"
    command.git("add factorywager.toml")
    command.git("commit -qm Import")
    command.git("worktree add -q", worktree)
    command.directory = worktree
    show = "import json, os; print(json.dumps(dict(os.environ)))"

    def read_all(export_status: int = 0) -> list[tuple[Values, str]]:
        words = [sys.executable, "-c", f"import factorywager; factorywager.load(); {show}"]
        loaded = subprocess.run(words, cwd=worktree, env=command.env, capture_output=True, check=True, timeout=120)
        results = [
            Result(0, loaded.stdout, loaded.stderr.decode()),
            command.fw("run --", sys.executable, "-c", show),
            command.fw("export --secrets --format json", status=export_status),
        ]
        return [({name: json.loads(done.out or "{}").get(name) for name in expected}, done.err) for done in results]

    (worktree / ".env").symlink_to("../.env")
    assert read_all() == [(expected, "")] * 3

    (worktree / ".env").unlink()
    (worktree / ".env").symlink_to((project.root / ".env").rename(project.root / "other.env"))
    results = read_all(export_status=3)
    assert [(values["PORT"], "links out" in messages) for values, messages in results] == [(None, True)] * 3
