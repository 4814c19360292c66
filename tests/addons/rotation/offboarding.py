"""A team with a host and a target, for the tests of `rotate --exposed`. The host and the target are folders."""

import sys
from pathlib import Path

from harness.colleagues import LIVE, Colleague, found_team
from harness.terminal import Terminal
from rules.user import User

EXPOSED = "rotate --exposed"
PRODUCTION = "--profile production"

# A target that accepts each value that is a file's name. With the file `single`, it has only one at a time.
DOOR = """#!{python} -IS
import json, sys
from pathlib import Path

door, verb, given = Path({door!r}), sys.argv[1], json.load(sys.stdin)
is_single = door.with_name("single").exists()
if verb == "describe":
    print(json.dumps({{"verbs": ["install", "verify", "revoke"], "overlap": not is_single}}))
elif verb == "install":
    for path in door.iterdir() if is_single else ():
        path.unlink()
    (door / given["new"]).touch()
elif verb == "verify":
    sys.exit(not (door / given["value"]).exists())
elif verb == "revoke":
    (door / given["value"]).unlink(missing_ok=True)
"""
_DEPLOY = '#!/bin/sh\ntest ! -e "{root}/down" && cat > "{root}/host/$1"\n'
# Runs fw, and ends it without cleanup just after it has replaced a file for the Nth time.
_KILL = """
import itertools, os, sys
from factorywager.cli.main import main

calls = itertools.count(1)
def wrap(function):
    def call(*arguments, **options):
        function(*arguments, **options)
        if next(calls) == int(sys.argv[1]):
            os._exit(137)
    return call
os.replace, os.rename = wrap(os.replace), wrap(os.rename)
sys.exit(main(sys.argv[2:]))
"""


class Offboarding:
    """Alice has copies of ``API_KEY``, and Carol has none. Bob is the one who leaves.

    The production value opens the door. The development value is generated.
    """

    def __init__(self, root: Path) -> None:
        self.root = root
        self.alice, self.bob, self.carol = found_team(root)
        for folder in ("host", "door"):
            (root / folder).mkdir()
        (root / "door" / LIVE).touch()
        scripts = {
            "open": DOOR.format(python=sys.executable, door=str(root / "door")),
            "deploy": _DEPLOY.format(root=root),
        }
        for name, text in scripts.items():
            (root / name).write_text(text)
            (root / name).chmod(0o755)

    def declare_drivers(self) -> None:
        manifest = self.alice.directory / "factorywager.toml"
        text = manifest.read_text().replace("API_KEY = {}", 'API_KEY = { rotate = { driver = "generated" } }')
        door = f'rotate = {{ driver = "command", command = "{self.root}/open" }}'
        manifest.write_text(text)
        manifest.with_name("factorywager.production.toml").write_text(f"[secrets.API_KEY]\n{door}\n")

    def remove_bob(self) -> None:
        self.alice.fw("team remove bob")
        self.alice.share()
        self.carol.git("pull -q")
        for user in (self.alice, self.carol):
            user.fw("allow")
            user.fw(f"allow {PRODUCTION}")

    def push(self, user: Colleague) -> None:
        user.fw(f"push command {PRODUCTION} --yes -- {self.root}/deploy {{name}}")

    @property
    def deployed(self) -> str:
        return (self.root / "host/API_KEY").read_text()

    @property
    def valid(self) -> set[str]:
        return {path.name for path in (self.root / "door").iterdir()}


def read_steps(user: Colleague, options: str = "--dry-run", *, status: int = 0) -> dict[str, str]:
    """Run the command, and return the step of each profile."""
    checklist = user.fw(f"{EXPOSED} --json {options}", status=status).json()["checklist"]
    return {each["service"].partition("/")[2] or "default": each["step"] for each in checklist}


def read_value(user: Colleague, options: str = PRODUCTION) -> str:
    return user.fw(f"get API_KEY {options}").text.strip()


def answer(user: User, line: str, *dialogue: tuple[str, str | None]) -> tuple[int, str]:
    """Run a command at a terminal, and return its status and the screen."""
    environment = user.env | {"FACTORYWAGER_STORE": "vault", "NO_COLOR": "1"}
    terminal = Terminal(
        [sys.executable, "-m", "factorywager", *line.split()], env=environment, directory=user.directory
    )
    for question, typed in dialogue:
        terminal.expect(question)
        if typed is not None:
            terminal.type(f"{typed}\n")
    return terminal.end(), terminal.screen


def run_killed(user: Colleague, line: str, writes: int) -> bool:
    """Run a command, kill it after that many writes, and return whether it got so far."""
    return user.start(sys.executable, "-c", _KILL, writes, *line.split()).status == 137
