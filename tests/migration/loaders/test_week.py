"""A week of work on an imported project, beside a copy that keeps its plaintext `.env`.

Each step is done in both, and the real loader and test runner must give both the same variables. Compose runs without
an engine, so its variables are those of `docker compose config`.
"""

import json
import re
import sys
from typing import NamedTuple

import pytest

from harness.imported import make_secret
from harness.loaders import HOME, find_node, parse_output
from rules.user import User

pytestmark = pytest.mark.long

NAMES = ("DATABASE_URL", "STRIPE_KEY", "OPENAI_API_KEY", "ANTHROPIC_API_KEY", "MAIL_PASSWORD", "PORT")
STRIPE, ANTHROPIC, PASSWORD = map(make_secret, ("stripe", "anthropic", "database"))
DOTENV = f"DATABASE_URL=postgres://app:{PASSWORD}@localhost/dev\nSTRIPE_KEY={STRIPE}\nANTHROPIC_API_KEY={ANTHROPIC}\nPORT=3000\n"
EXAMPLE = "DATABASE_URL=\nSTRIPE_KEY=\n# Set one of these\nOPENAI_API_KEY=\nANTHROPIC_API_KEY=\nPORT=3000\n"
COMPOSE = f"{HOME.parent}/compose/compose/docker-compose -p shop"


class Stack(NamedTuple):
    files: dict[str, str]
    start: str
    test: str


NODE = Stack(
    {
        "package.json": json.dumps(
            {
                "scripts": {"start": "node index.js", "test": "NODE_ENV=test node --require ./test/setup.js --test"},
                "dependencies": {"dotenv": "18"},
            }
        ),
        "index.js": 'require("dotenv").config({ path: [`.env.${process.env.NODE_ENV}`, ".env"], quiet: true });\n'
        f"const seen = Object.fromEntries({list(NAMES)}.map((name) => [name, process.env[name] ?? null]));\n"
        'console.log("PROBE:" + JSON.stringify(seen));\n',
        "test/setup.js": 'process.env.DATABASE_URL ??= "sqlite://";\n',
        "test/index.test.js": 'require("node:test")("starts", () => { require("../index.js"); });\n',
    },
    "npm start",
    "npm test",
)
PYTHON = Stack(
    {
        "requirements.txt": "python-dotenv\npytest\n",
        "app.py": "import json, os\nfrom dotenv import load_dotenv\n"
        'if os.getenv("APP_ENV") == "test":\n    load_dotenv(".env.test")\nload_dotenv()\n'
        f'print("PROBE:" + json.dumps({{name: os.getenv(name) for name in {NAMES}}}))\n',
        "conftest.py": 'import os\nos.environ["APP_ENV"] = "test"\nos.environ.setdefault("DATABASE_URL", "sqlite://")\n',
        "test_app.py": "def test_starts():\n    import app\n",
    },
    f"{sys.executable} app.py",
    f"{sys.executable} -m pytest -s -p no:cacheprovider",
)
CONTAINERS = Stack(
    {
        "compose.yaml": "services:\n  app:\n    image: shop\n    env_file: .env\n",
        "compose.test.yaml": "services:\n  app:\n    image: shop\n    command: npm test\n"
        "    env_file: [.env]\n    environment:\n      DATABASE_URL: sqlite://\n",
    },
    f"{COMPOSE} config --format json",
    f"{COMPOSE} -f compose.test.yaml config --format json",
)


class CheckoutPair:
    """One user's two checkouts: `plain` never meets `fw`."""

    def __init__(self, stack, home):
        self.stack, self.user = stack, User(home)
        self.plain, self.imported = home / "plain", home / "shop"
        (home / "bin").mkdir()
        (home / "bin/npm").symlink_to(find_node().parents[1] / "lib/node_modules/npm/bin/npm-cli.js")
        path = f"{home}/bin:{find_node().parent}:{self.user.env['PATH']}"
        self.user.env |= {"LANG": "C.UTF-8", "PATH": path, "npm_config_update_notifier": "false"}
        self.user.env |= {"PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1", "NODE_PATH": f"{HOME}/node_modules"}

    def write(self, files):
        for folder in (self.plain, self.imported):
            for name, text in files.items():
                (folder / name).parent.mkdir(parents=True, exist_ok=True)
                (folder / name).write_text(text)
        self.user.directory = self.imported

    def shell(self, script):
        for folder in (self.plain, self.imported):
            self.user.directory = folder
            self.user.shell(script)

    def read(self, folder, command):
        self.user.directory = folder
        output = self.user.shell(command)
        self.user.directory = self.imported
        return parse_output(output.encode(), list(NAMES))

    def compare(self, command, prefix="fw run -- "):
        """Return the variables that the command gets in both."""
        expected = self.read(self.plain, command)
        assert self.read(self.imported, prefix + command) == expected
        return expected

    def has_plaintext(self, value):
        return value in (self.imported / ".env").read_text()


def import_project(week):
    week.write({**week.stack.files, ".gitignore": ".env\n__pycache__\n", ".env.example": EXAMPLE, ".env": DOTENV})
    week.shell("git init -qb main; git add -A; git commit -qm Start; git branch old")
    week.user.fw("import")
    week.user.shell("git add -A; git commit -qm Import")
    assert not any(map(week.has_plaintext, (STRIPE, ANTHROPIC, PASSWORD)))
    assert week.compare(week.stack.start)["STRIPE_KEY"] == STRIPE


def run_the_tests(week):
    assert week.compare(week.stack.test)["DATABASE_URL"] == "sqlite://"


def blank_a_key(week):
    for value in ("", "sk_test_dummy"):
        week.shell(f"cp .env ../$(basename $PWD).saved; sed -i 's/.*STRIPE_KEY=.*/STRIPE_KEY={value}/' .env")
        assert week.compare(week.stack.start)["STRIPE_KEY"] == value
        week.shell("mv ../$(basename $PWD).saved .env")


def paste_a_new_key(week):
    value = make_secret("mail")
    week.shell(f"echo MAIL_PASSWORD={value} >> .env")
    assert week.compare(week.stack.start)["MAIL_PASSWORD"] == value
    said = week.user.fw("check").output
    assert "MAIL_PASSWORD" in said, said
    assert "fw import" in said, said
    assert "no problems" not in said, said
    week.user.fw("import")
    week.user.shell("git commit -qam 'Send mail'")
    assert not week.has_plaintext(value)
    assert week.compare(week.stack.start)["MAIL_PASSWORD"] == value


def pull_a_test_file(week):
    week.shell(r"[ ! -f compose.test.yaml ] || sed -i 's/\[.env]/[.env, .env.test]/' compose.test.yaml")
    week.shell("echo STRIPE_KEY=sk_test_dummy > .env.test; git add -A; git commit -qm 'Configure the tests'")
    assert week.compare(week.stack.test)["STRIPE_KEY"] == "sk_test_dummy"
    assert week.compare(week.stack.start)["STRIPE_KEY"] == STRIPE


def switch_to_an_old_branch(week):
    for start in ("old", "$(git rev-list --reverse main | head -2 | tail -1)"):
        week.shell(f"git switch -q --detach {start}")
        assert week.compare(week.stack.start)["MAIL_PASSWORD"] == make_secret("mail")
        assert week.user.shell("git status --porcelain") == ""
        week.shell("git switch -q main")


def add_a_worktree(week):
    main = week.plain, week.imported
    week.shell('git worktree add -q "$PWD-feature"; cp .env "$PWD-feature"')
    week.plain, week.imported = (each.with_name(f"{each.name}-feature") for each in main)
    assert week.compare(week.stack.start)["STRIPE_KEY"] == STRIPE
    week.shell(f"sed -i 's|.*DATABASE_URL=.*|DATABASE_URL=postgres://app:{make_secret('other')}@localhost/new|' .env")
    assert week.compare(week.stack.start)["DATABASE_URL"].endswith("/new")
    assert "--force" not in week.user.fw("run -- true").output
    week.plain, week.imported = main
    assert week.compare(week.stack.start)["DATABASE_URL"].endswith("/dev")


def onboard_a_colleague(week):
    """She uses the other of two optional keys, first in plaintext and then imported."""
    hers, key = CheckoutPair(week.stack, week.user.home.with_name("colleague")), make_secret("openai")
    hers.user.shell(f"git clone -q {week.plain} plain; git clone -q {week.imported} shop")
    hers.write({".env": f"DATABASE_URL=postgres://app:{make_secret('hers')}@localhost/dev\nOPENAI_API_KEY={key}\n"})
    assert hers.compare(week.stack.start)["OPENAI_API_KEY"] == key
    hers.user.fw("import")
    hers.user.shell("git commit -qam 'Import my key'")
    assert not hers.has_plaintext(key)
    assert hers.compare(week.stack.start)["ANTHROPIC_API_KEY"] is None
    assert hers.compare(week.stack.test)["DATABASE_URL"] == "sqlite://"
    week.user.shell(f"git pull -q --ff-only {hers.imported} main")
    assert week.compare(week.stack.start)["OPENAI_API_KEY"] is None


def start_without_fw(week):
    """The app gets no secret, and the file says why."""
    assert STRIPE not in week.read(week.imported, week.stack.start).values()
    comments = re.findall(r"(?m)^#.*", (week.imported / ".env").read_text())
    assert sum("fw run" in line for line in comments) == 1


def leave(week):
    """The file gets the current values."""
    value = make_secret("rotated")
    week.user.fw("set STRIPE_KEY", stdin=value)
    (week.plain / ".env").write_text((week.plain / ".env").read_text().replace(STRIPE, value))
    week.user.fw("import --undo --all")
    assert week.compare(week.stack.start, prefix="")["STRIPE_KEY"] == value
    assert week.compare(week.stack.test, prefix="")["DATABASE_URL"] == "sqlite://"
    assert not re.search(r"fw://|FW_|fw run", (week.imported / ".env").read_text())


WEEK = (
    *(import_project, run_the_tests, blank_a_key, paste_a_new_key, pull_a_test_file, switch_to_an_old_branch),
    *(add_a_worktree, onboard_a_colleague, start_without_fw, leave),
)


@pytest.mark.sampled(1)
@pytest.mark.parametrize(
    "stack", [pytest.param(NODE, marks=pytest.mark.release), PYTHON, CONTAINERS], ids=["node", "python", "compose"]
)
def test_the_app_gets_what_it_would_from_a_plaintext_file(stack, tmp_path):
    week = CheckoutPair(stack, tmp_path / "ada")
    for step in WEEK:
        step(week)
