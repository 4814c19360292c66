"""What `run` costs: a program that does nothing, started with a project's secrets, beside other tools that do so."""

import json
import subprocess
import sys
from collections.abc import Iterator, Mapping, Sequence
from contextlib import ExitStack
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Final

from projects import Project, Projects
from readiness import Ready

from factorywager.addons.bench.launcher import Launcher
from factorywager.addons.bench.measure import Case, CaseError, SkippedCase

GROUPS = IMPORTED_GET, IMPORTED_RUN, TAB, LOAD, TIME, MORE, MEMORY = (
    "one of an imported project's 50 secrets, from the command line",
    "a program with an imported project's 50 secrets, from the command line",
    "TAB for one of an imported project's 50 secrets, from the command line",
    "a Python program that loads 20 secrets, from the command line",
    "a program with 50 secrets, from the command line",
    "a program with 200 secrets, from the command line",
    "peak memory of what starts a program",
)

_BIN: Final = Path(sys.executable).parent


def cases(
    stack: ExitStack, env: Mapping[str, str], ready: Ready | None, others: Projects
) -> Iterator[Case | SkippedCase]:
    """Ours with 50 and 200 values from the store, and the others with 50."""

    def both(key: str, group: str, who: str, of: Project, word: str) -> Iterator[Case]:
        launcher = Launcher(of.env, str(of.directory))
        stack.callback(launcher.stop)
        words = [*of.program, word, "--", "true"]
        yield launcher.time(f"{key}.process", group, who, words)
        yield launcher.memory(f"{key}.memory", MEMORY, who, words)

    for size, group in ((50, TIME), (200, MORE)):
        directory = Path(stack.enter_context(TemporaryDirectory(prefix="fw-project-")))
        project(directory, size, env)
        if ready is not None:
            words: Sequence[str | Path] = [ready.programs / "fw", "run", "--", "true"]
            yield ready.time(f"library.ready_run_{size}", group, "fw run, with the daemon", words, directory)
        who = "fw run" if size == 50 else f"fw run, {size} secrets"
        yield from both(f"library.run_{size}", group, who, Project([str(_BIN / "fw")], env, directory), "run")

    directory = Path(stack.enter_context(TemporaryDirectory(prefix="fw-imported-")))
    import_project(directory, 50, env)
    launcher = Launcher(env, str(directory))
    stack.callback(launcher.stop)
    for group, (word, *rest) in ((IMPORTED_GET, ("get", "SECRET_25")), (IMPORTED_RUN, ("run", "--", "true"))):
        if ready is not None:
            words = [ready.programs / "fw", word, *rest]
            yield ready.time(f"library.ready_imported_{word}", group, f"fw {word}, with the daemon", words, directory)
        yield launcher.time(f"library.imported_{word}", group, f"fw {word}", [str(_BIN / "fw"), word, *rest])
    yield _make_tab_case(stack, env, directory)
    yield from _make_load_cases(stack, env)

    for key, who, of, word in (
        ("fnox", "fnox exec", others.fnox, "exec"),
        ("fnox_daemon", "fnox exec (cached by its daemon)", others.fnox_daemon, "exec"),
        ("mise", "mise x (plain text)", others.mise, "x"),
        ("varlock", "varlock run (plain text)", others.varlock, "run"),
        ("dotenvx", "dotenvx run", others.dotenvx, "run"),
        ("dotenvx_npm", "dotenvx run, from npm", others.dotenvx_npm, "run"),
    ):
        if isinstance(of, SkippedCase):
            yield of
        else:
            yield from both(key, TIME, who, of, word)


def _make_tab_case(stack: ExitStack, env: Mapping[str, str], directory: Path) -> Case:
    """The call that a shell makes to complete a variable."""
    line = "fw get SECRET_2"
    answer = directory / "offers"
    request = {"_ARGCOMPLETE": "1", "COMP_LINE": line, "COMP_POINT": str(len(line))}
    launcher = Launcher({**env, **request, "_ARGCOMPLETE_STDOUT_FILENAME": str(answer)}, str(directory))
    stack.callback(launcher.stop)
    case = launcher.time("library.tab", TAB, f"{line}<TAB>", [str(_BIN / "fw")])
    case.measure(1)
    if "SECRET_25" not in answer.read_text():
        raise CaseError("TAB does not offer the project's variables")
    return case


def _make_load_cases(stack: ExitStack, env: Mapping[str, str]) -> Iterator[Case]:
    """A whole process that loads a project's variables: after an import, and in plaintext."""
    imported, plain = (Path(stack.enter_context(TemporaryDirectory(prefix="fw-loading-"))) for _ in range(2))
    import_project(imported, 20, env)
    _write_project(plain, 20)
    for key, who, directory, code in (
        ("library.load", "factorywager.load()", imported, "import factorywager; factorywager.load()"),
        ("dotenv.load", "load_dotenv() (plain text)", plain, "import dotenv; dotenv.load_dotenv()"),
    ):
        launcher = Launcher(env, str(directory))
        stack.callback(launcher.stop)
        yield launcher.time(key, LOAD, who, [sys.executable, "-c", f"{code}; import os; os.environ['SECRET_19']"])


def _write_project(directory: Path, size: int) -> None:
    lines = "".join(f"SECRET_{number}=madeUp{number}Zq8Lm4Vx7Kp2Rt9\n" for number in range(size))
    directory.joinpath(".env").write_text(f"{lines}PORT=3000\n")
    directory.joinpath("app.py").write_text("from dotenv import load_dotenv\nload_dotenv()\n")


def import_project(directory: Path, size: int, env: Mapping[str, str]) -> None:
    """Import a python-dotenv project with so many secrets and one setting."""
    _write_project(directory, size)
    subprocess.run(  # noqa: S603 - our own argument list
        [_BIN / "fw", "import", "--no-input"], env=dict(env), cwd=directory, capture_output=True, check=True, timeout=60
    )


def project(directory: Path, size: int, env: Mapping[str, str], more: str = "") -> None:
    """A project of so many secrets, in the store.

    Args:
        more: lines of its file that each secret has.
    """
    service = f"com.example.run{size}"
    values = {f"SECRET_{number}": f"made-up-value-{number}-0123456789" for number in range(size)}
    declared = "".join(f"[secrets.{name}]\n{more}" for name in values)
    directory.joinpath("factorywager.toml").write_text(f'[project]\nname = "{service}"\n{declared}')
    entries = {name.lower().replace("_", "-"): value for name, value in values.items()}
    code = "from factorywager.blocking import secrets\nimport json, sys\n"
    code += "secrets.set_many(sys.argv[1], json.load(sys.stdin))"
    subprocess.run(  # noqa: S603 - our own argument list
        [sys.executable, "-c", code, service],
        input=json.dumps(entries),
        env=dict(env),
        text=True,
        check=True,
        timeout=60,
    )
