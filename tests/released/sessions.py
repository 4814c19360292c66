"""Run the shell examples of a release's documentation, and record what each command prints and returns.

    PYTHONPATH=src:tests python -m released.sessions COMMIT PROGRAM          in the root of today's checkout

PROGRAM is the released ``factorywager``, with that release's ``python`` beside it.  Each example runs twice in a new
home directory: in a plain folder, and in a project.  The result is ``COMMIT/sessions.json``.

A line is a command without the program's name, or one of: ``cd DIR``, ``mv DIR DIR``, ``cat FILE``, ``> FILE LINE…``
(write), ``>> FILE LINE…`` (append) and ``python CODE``.  ``<<< TEXT`` at the end is standard input.  Standard output is
recorded for commands that print data; for the others it is a report, whose text may change.
"""

from __future__ import annotations

import json
import os
import shlex
import subprocess
import sys
import tempfile
from collections.abc import Callable, Iterable, Sequence
from pathlib import Path
from typing import Final

RELEASES: Final = (
    "6cf2ae4",
    "a3c7766",
    "5e5f8d5",
    "3ef5fb5",
    "0e615b9",
    "a41e125",
    "3d2db7e",
    "fea9af8",
    "27adeb3",
    "c83e471",
    "fa6c51c",
    "25c82b4",
)
PLACES: Final = ("outside a project", "inside a project")

# Runs a command or `python -c`: its words, its standard input, and its directory; returns status and output.
Run = Callable[[Sequence[str], bytes, Path], tuple[int, bytes]]

_PRINT_DATA: Final = ("get", "get-token", "get-db", "run", "inject", "export", "python")
MANIFEST: Final = '[project]\nname = "shop"\nservice = "local.shop"\n'
_DOTENV: Final = """> .env TIER_API_TOKEN=example_7Qb2aZ93kLm4 DATABASE_HOST=db.example.com DATABASE_PORT=5432 \
DATABASE_USER=app 'DATABASE_PASSWORD=p@ss/8Rc3bY04' DATABASE_NAME=shop COLOUR=blue"""
_SHARED: Final = "--service com.factorywager.cli"
_SECRETS: Final = "from factorywager.blocking import Secrets"
_DOTENV_MODULE: Final = "import os; from factorywager.contrib.dotenv import dotenv_values, load_dotenv"

# For each example, the first release that has its commands, and its lines.
EXAMPLES: Final = {
    "README: migrate, then read from anywhere": (
        "6cf2ae4",
        f"""{_DOTENV}
        migrate --dry-run
        get-token
        migrate
        get-token
        get-db --url
        cd ..
        get-token
        mv shop store
        cd store
        get-token""",
    ),
    "README: replace and undo": (
        "6cf2ae4",
        """> .env API_TOKEN=example_7Qb2aZ93kLm4 COLOUR=blue
        migrate --secrets --replace
        cat .env
        get api-token
        migrate --undo
        cat .env
        get api-token""",
    ),
    "README: a secret from a pipe": (
        "6cf2ae4",
        """store-token <<< example-token
        set stripe-key <<< sk-example
        get-token
        get stripe-key
        cd ..
        get-token
        get stripe-key""",
    ),
    "README: a team's service": (
        "6cf2ae4",
        """> .env API_TOKEN=example_7Qb2aZ93kLm4 COLOUR=blue
        migrate .env --all --service com.example.project
        cd ..
        get colour --service com.example.project
        get fw://com.example.project/api-token""",
    ),
    "reference: database and JSON": (
        "6cf2ae4",
        """store-db db.example.com 5432 app 'p@ss/word' shop
        get-db --url
        get-db --json
        cd ..
        get db-host --json""",
    ),
    "reference: change a shared entry": (
        "6cf2ae4",
        f"""set key {_SHARED} <<< old
        get key
        set key <<< new
        get key
        cd ..
        get key""",
    ),
    "reference: delete a shared entry": (
        "6cf2ae4",
        f"""set key {_SHARED} <<< leaked
        delete --missing-ok key
        get key
        delete key {_SHARED}
        delete --missing-ok key
        get key""",
    ),
    "reference: read beside a broken manifest": (
        "6cf2ae4",
        f"""set key {_SHARED} <<< example-key
        store-token <<< example-token
        >> factorywager.toml [secrets
        get key
        get-token
        list
        set key <<< new""",
    ),
    "library: the command line's entries after a migration in the home directory": (
        "6cf2ae4",
        f"""cd ..
        > .env API_TOKEN=example_7Qb2aZ93kLm4
        migrate
        cd shop
        set key <<< example-key
        python '{_SECRETS}; print(Secrets().get("com.factorywager.cli", "key"))'""",
    ),
    "library: a mock in place of the store": (
        "6cf2ae4",
        """python 'import unittest.mock as m, factorywager.blocking as b; b.SecretsManager(m.Mock())'""",
    ),
    "frameworks: python-dotenv": (
        "a3c7766",
        f"""> .env API_TOKEN=example_7Qb2aZ93kLm4 COLOUR=blue
        init
        migrate --replace
        python '{_DOTENV_MODULE}; load_dotenv(".env"); print(os.getenv("API_TOKEN"), os.getenv("COLOUR"))'
        python '{_DOTENV_MODULE}; print(sorted(dotenv_values(".env").items()))'""",
    ),
    "README: init, check and run": (
        "a3c7766",
        """> .env API_TOKEN=example_7Qb2aZ93kLm4
        init
        migrate --replace
        check
        run -- printenv API_TOKEN
        get API_TOKEN
        export --secrets --format json""",
    ),
    "run: references in a file and a template": (
        "a3c7766",
        """set password --service com.example.db <<< example-password
        > refs.env DB_PASSWORD=fw://com.example.db/password
        run --env-file refs.env -- printenv DB_PASSWORD
        > template 'password: {{ fw://com.example.db/password|json }}'
        inject template
        inject - <<< 'x={{ fw://com.example.db/password }}'
        inject - --output filled <<< 'x={{ fw://com.example.db/password }}'
        cat filled""",
    ),
    "projects: a named command after set": (
        "a3c7766",
        """init
        >> factorywager.toml [commands.web] 'run = ["echo", "started"]'
        allow
        run @web
        set OTHER_TOKEN <<< example-token
        run @web""",
    ),
    "projects: a named command after set, in two profiles": (
        "a3c7766",
        """init
        >> factorywager.toml [profiles.ci] 'inherits = ["default"]' [commands.web] 'run = ["echo", "started"]'
        allow --profile ci
        set OTHER_TOKEN <<< example-token
        run --profile ci @web
        run @web""",
    ),
    "daily: history, copy and rename": (
        "5e5f8d5",
        """set token <<< first
        set token <<< second
        get token --version 1
        restore token 1
        copy token spare
        rename spare reserve
        get reserve
        get spare""",
    ),
    "README: import": (
        "5e5f8d5",
        """> .env API_TOKEN=example_7Qb2aZ93kLm4
        import
        run -- printenv API_TOKEN
        import --undo
        cat .env""",
    ),
}


def list_examples(commit: str) -> list[str]:
    """The examples whose commands a release has."""
    return [name for name, (since, _) in EXAMPLES.items() if since in RELEASES[: RELEASES.index(commit) + 1]]


def play_example(name: str, place: str, home: Path, run: Run) -> list[str]:
    """Run an example in ``home/shop``; returns a line for each command: ``COMMAND => STATUS OUTPUT``."""
    directory = home / "shop"
    directory.mkdir()
    if place == "inside a project":
        (directory / "factorywager.toml").write_text(MANIFEST)
    return play_lines(EXAMPLES[name][1].splitlines(), directory, run, lambda words: words[0] in _PRINT_DATA)


def play_lines(
    commands: Iterable[str], directory: Path, run: Run, prints_data: Callable[[Sequence[str]], bool]
) -> list[str]:
    """Run lines, starting in a directory; the results have the output of those that print data."""
    results = []
    for line in map(str.strip, commands):
        match shlex.split(line):
            case ["cd", path]:
                directory = (directory / path).resolve()
            case ["mv", old, new]:
                (directory / old).rename(directory / new)
            case [">" | ">>" as how, file, *lines]:
                with (directory / file).open("w" if how == ">" else "a") as opened:
                    opened.writelines(f"{each}\n" for each in lines)
            case ["cat", file]:
                results.append(f"{line} => 0 {(directory / file).read_text()!r}")
            case words:
                words, given = (words[:-2], words[-1]) if "<<<" in words else (words, "")
                status, output = run(words, given.encode(), directory)
                data = f" {output.decode()!r}" if prints_data(words) else ""
                results.append(f"{line} => {status}{data}")
    return results


def record_release(commit: str, program: str) -> None:
    """Write what the released program does with its examples."""
    recorded = {
        name: {place: _play_released(name, place, program) for place in PLACES} for name in list_examples(commit)
    }
    Path(__file__).with_name(commit).joinpath("sessions.json").write_text(json.dumps(recorded, indent=1) + "\n")


def _play_released(name: str, place: str, program: str) -> list[str]:
    with tempfile.TemporaryDirectory() as home:
        env = {"HOME": home, "FACTORYWAGER_STORE": "vault", "PATH": os.environ["PATH"]}
        env["DBUS_SESSION_BUS_ADDRESS"] = "disabled:"  # keeps the program away from the user's own keyring

        def run(words: Sequence[str], given: bytes, directory: Path) -> tuple[int, bytes]:
            python = str(Path(program).with_name("python"))
            argv = [python, "-c", *words[1:]] if words[0] == "python" else [program, *words]
            done = subprocess.run(
                argv, input=given, capture_output=True, cwd=directory, env=env, timeout=60, start_new_session=True
            )
            return done.returncode, done.stdout

        return play_example(name, place, Path(home), run)


if __name__ == "__main__":
    record_release(*sys.argv[1:])
