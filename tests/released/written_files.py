"""Add the timers, git hooks and agents' settings that the program writes to a home; see `fill.py`.

They start whichever version is installed later, so each check runs the written file as its own reader would.
"""

from .checks import DATES, VALUES, Line
from .filling import Filling
from .place import MOUNT

_PROGRAMS = f"{MOUNT}/installed"
_USER = {"HOME": f"{MOUNT}/erin", "PATH": f"{_PROGRAMS}:/usr/bin:/bin"}
_GIT = "git -c user.name=erin -c user.email=erin@example.com"
_TOKEN = "made-up-written-7Uf2eV93"

# The files keep the interpreter's path. At this one, they find whichever version uses the home.
_PYTHON = '#!/bin/sh\nexec "$PYTHON" "$@"\n'
_LAUNCHER = f"""#!/bin/sh
code='import runpy, sys; sys.executable = "{_PROGRAMS}/python"; runpy.run_module("factorywager", run_name="__main__")'
exec "$PYTHON" -c "$code" "$@"
"""

_START_UNIT = """import glob, os, shlex, subprocess

(path,) = glob.glob(os.path.expanduser("~/.config/systemd/user/*.service"))
lines = [line.partition("=") for line in open(path).read().splitlines()]
os.environ.update(shlex.split(value)[0].split("=", 1) for key, _, value in lines if key == "Environment")
unit = {key: value for key, _, value in lines}
subprocess.run(shlex.split(unit["ExecStart"]), cwd=unit["WorkingDirectory"], check=True)
"""

_ASK_SERVER = """import json, subprocess, sys, tomllib

text = open(sys.argv[1]).read()
servers = tomllib.loads(text)["mcp_servers"] if sys.argv[1].endswith(".toml") else json.loads(text)["mcpServers"]
entry = servers["factorywager"]
server = subprocess.Popen([entry["command"], *entry["args"]], stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)

def ask(number, method, **params):
    request = {"jsonrpc": "2.0", "id": number, "method": method, "params": params}
    print(json.dumps(request), file=server.stdin, flush=True)
    return json.loads(server.stdout.readline())["result"]

ask(1, "initialize", protocolVersion="2025-06-18", capabilities={}, clientInfo={"name": "agent", "version": "1"})
print("lists the secret:", "API_TOKEN" in json.dumps(ask(2, "tools/call", name="list_secrets", arguments={})))
server.communicate()
"""

_ROTATED = """[project]
name = "rotated"

[secrets.SESSION_KEY]
rotate = { driver = "generated" }
rotate_after = "1d"
"""


def fill(home: Filling) -> None:
    """All of it, for a user with a home directory of her own."""
    home.write("installed/python", _PYTHON, 0o755)
    home.write("installed/factorywager", _LAUNCHER, 0o755)
    home.write("erin/shop/.env", f"API_TOKEN={_TOKEN}\n")
    home.shell("git init --quiet --template= && echo .env > .gitignore", at="erin/shop")
    home.do("import", at="erin/shop", env=_USER)

    install_backup_timer(home)
    install_rotation_timer(home)
    install_git_hooks(home)
    configure_agents(home)


def install_backup_timer(home: Filling) -> None:
    """A systemd unit, whose backup is restored into a new vault."""
    at = "erin"
    home.write(f"{at}/start_unit.py", _START_UNIT)
    home.shell("age-keygen -o backup.key && mkdir backups", at=at)
    install = 'factorywager store backup backups --to "$(age-keygen -y backup.key)" --install-timer systemd'
    home.shell(install, at=at, env=_USER)

    elsewhere = {"FACTORYWAGER_HOME": f"{MOUNT}/erin/restored"}
    home.check(
        "timer, backup",
        _run_shell("python start_unit.py", at),
        Line(["store", "restore", "backups", "--key", "backup.key"], at, elsewhere, without=None),
        Line([*VALUES, "--service", "local.shop"], at, elsewhere, without=DATES),
    )


def install_rotation_timer(home: Filling) -> None:
    """A crontab line, for a secret that is due."""
    at = "erin/rotated"
    home.write(f"{at}/factorywager.toml", _ROTATED)
    two_days_ago = {"CLOCK_BEHIND": "172800"}
    home.do("set", "SESSION_KEY", at=at, env=_USER | two_days_ago, stdin="made-up-due-8Vg3fU04")
    home.do("allow", at=at, env=_USER)
    home.shell("factorywager rotate --install-timer cron > ../crontab", at=at, env=_USER)

    count_old = _run_shell("factorywager get SESSION_KEY | grep -c made-up-due", at)
    home.check("timer, rotation", count_old, _run_shell("cut -d ' ' -f 6- crontab | sh", "erin"), count_old)


def install_git_hooks(home: Filling) -> None:
    """They pass a clean commit, and stop the secret in a file, in a message and in a push."""
    at = "erin/shop"
    home.shell("git init --quiet --bare --template= ../remote && mkdir .git/hooks", at=at)
    home.shell("factorywager scan --install-hook", at=at, env=_USER)

    push = _run_shell("git push --quiet ../remote HEAD >&2", at)
    home.check(
        "git hooks",
        _run_shell(f"git add --all && {_GIT} commit --quiet -m Start", at),
        push,
        _run_shell(f"{_GIT} commit --quiet --allow-empty -m {_TOKEN}", at),
        _run_shell(f"echo {_TOKEN} > notes && git add notes && {_GIT} commit --quiet -m Notes", at),
        _run_shell(f"{_GIT} commit --quiet --no-verify -m Notes", at),
        push,
    )


def configure_agents(home: Filling) -> None:
    """Settings in JSON and in TOML, whose MCP server answers, and which can be removed again."""
    at = "erin/shop"
    home.write("erin/ask_server.py", _ASK_SERVER)
    for agent, file in {"claude": ".mcp.json", "codex": ".codex/config.toml"}.items():
        home.shell(f"factorywager agent install {agent}", at=at, env=_USER)
        home.check(
            f"agent's settings, {agent}",
            _run_shell(f"python ../ask_server.py {file}", at),
            Line(["agent", "uninstall", agent], at, _USER, without=None),
            files=[f"{at}/{file}"],
        )


def _run_shell(line: str, at: str) -> Line:
    return Line(["-c", line], at, _USER, program="sh")
