"""An imported project with a real loader, and commands that change its values."""

import sys
from pathlib import Path

import pytest

from harness.terminal import Terminal

from .situations import make_value, write_project
from .user import User

OLD, NEW, OTHER = make_value("old"), make_value("new"), make_value("other")
APPS = {
    "load_dotenv": "import dotenv, json, os\ndotenv.load_dotenv()\nprint(json.dumps(dict(os.environ)))\n",
    "dotenv_values": "import json\nfrom dotenv import dotenv_values\nprint(json.dumps(dotenv_values('.env')))\n",
}
EXAMPLE = "API_TOKEN=\nMAIL_PASSWORD=\nOPENAI_API_KEY=your-key-here\nPORT=8000\n"
each_loader = pytest.mark.parametrize("loader", APPS)


class LeakCheckedUser(User):
    """No command may print one of this module's values to standard error."""

    def check_output(self, arguments, result):
        assert_no_leak(result)


def assert_no_leak(done):
    assert [value for value in (OLD, NEW, OTHER) if value in done.err] == []


def import_shop(user, loader="load_dotenv", **files):
    texts = {
        ".gitignore": ".env\n.env.*\n!.env.example\n",
        "requirements.txt": "python-dotenv\n",
        "app.py": APPS[loader],
        ".env.example": EXAMPLE,
        ".env": EXAMPLE.replace("API_TOKEN=\n", f"API_TOKEN={OLD}\n").replace("8000", "3000"),
    } | {f".env.{mode}": text for mode, text in files.items()}
    write_project(user, user.home / "shop", texts)
    user.fw("import .env", *(f".env.{mode}" for mode in files))
    user.shell("git add -A; git commit -qm Import")
    return user.directory / ".env"


def share_with_bob(ann):
    """Return a teammate who has cloned the project and set it up."""
    bob = LeakCheckedUser(ann.home.parent / "bob")
    (ann.home / "bob.pub").write_text(bob.fw("team key").text)
    for line in ("team init ann", "allow", "team push --yes", f"team add bob {ann.home}/bob.pub"):
        ann.fw(line)
    ann.shell("git add -A; git commit -qm Share")
    bob.shell(f"git clone -q {ann.directory} shop")
    bob.directory = bob.home / "shop"
    return bob


def start_app(user, *options):
    """Return the app's variables, and the warnings of `run`."""
    done = user.fw("run", *options, "--", sys.executable, "app.py")
    return done.json(), done.err


def list_warnings(done):
    return [row for row in done.err.splitlines() if row.startswith("warning:")]


def answer_at_terminal(user, line, question, answer):
    argv = [str(Path(sys.executable).with_name("fw")), *line.split()]
    terminal = Terminal(argv, env=user.env, directory=user.directory)
    terminal.expect(question)
    terminal.type(f"{answer}\n")
    assert terminal.end() == 0, terminal.screen
