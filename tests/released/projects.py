"""What a home holds since the program knows projects, rotation, teams and the audit log; see `fill.py`."""

import re
import subprocess
import tempfile
from pathlib import Path

from harness.servers.openbao import Development

from .checks import DATES, KEYRING, VALUES, Line
from .filling import Filling
from .place import MOUNT

_SERVICE = "com.example.project"

_PROJECT = f"""
[project]
name = "{_SERVICE}"

[sources.lent]
kind = "lease"
command = ["./lend"]

[sources.told]
kind = "command"
command = ["./tell"]

[sources.asked_once]
kind = "command"
command = ["./tell"]
max_age = "52w"

[secrets.LENT_TOKEN]
chain = [{{ source = "lent", name = "token" }}]

[secrets.TOLD_TOKEN]
chain = ["told"]

[secrets.CACHED_TOKEN]
chain = ["asked_once"]

[secrets.SHELL_TOKEN]
deliver = "shell"
rotate_after = "90d"
on_leak = "due"
rotate = {{ driver = "generated" }}

[sync.company]
store = "team"
service = "com.example.shared"
"""

_LEND = """#!/bin/sh
case $1 in
obtain) echo '{"values": {"token": "made-up-lent"}}' ;;
revoke) echo revoked >> revoked ;;
esac
"""

# A target of `rotate`, which kills it once: when the target has the new value, and nothing has been told of that.
_DOOR = r"""#!/bin/sh
case $1 in
describe) echo '{"verbs": ["install", "verify"]}' ;;
install)
  sed 's/.*"new": "\([^"]*\)".*/\1/' > door
  [ -e killed ] || { touch killed; kill -KILL $PPID; } ;;
verify) grep -qF "\"$(cat door)\"" ;;
esac
"""


def fill(home: Filling) -> None:
    """All of it."""
    rotation(home)
    history(home)
    project(home)
    other_programs(home)
    audit(home)


def rotation(home: Filling) -> None:
    """One rotation that is finished, and one that was killed."""
    home.do("set", "session-key", stdin="made-up-session-key")
    home.do("rotate", "session-key", "--driver", "generated")
    home.write("door/rotate", _DOOR, 0o755)
    home.write("door/door", "made-up-door-key\n")
    home.do("set", "door-key", stdin="made-up-door-key")
    home.do("rotate", "door-key", "--driver", "command", "--with", "command=./rotate", at="door", status=-9)
    home.check("rotations", Line(["rotate", "--status", "--json"]))
    undo = Line(["rotate", "--undo", "session-key"], without=None)
    again = Line(["rotate", "session-key", "--driver", "generated"], without=None)
    home.check("rotation, undone", undo, Line(["get", "session-key"]))
    home.check("rotation, again", Line(["get", "session-key"]), again, undo, Line(["get", "session-key"]))
    for verb in ("--resume", "--undo"):
        line = Line(["rotate", verb, "door-key"], "door", without=None)
        home.check(f"killed rotation, {verb}", line, Line(["get", "door-key"]), files=["door/door"])


def history(home: Filling) -> None:
    """Of an OS store, which keeps none itself."""
    for number in range(8):
        home.do("set", "changed", stdin=f"made-up-{number}", env=KEYRING)
    home.do("set", "expiring", "--expires", "2099-12-31", stdin="made-up-expiring", env=KEYRING)
    home.do("set", "purged", stdin="made-up-purged", env=KEYRING)
    home.do("purge", "purged", env=KEYRING)
    home.check("history, keyring", Line(["history", "changed", "--json"], env=KEYRING))
    home.check(
        "restore, keyring",
        Line(["restore", "changed", "7"], env=KEYRING),
        Line(["get", "changed"], env=KEYRING),
        Line(["purge", "changed"], env=KEYRING, without=None),
        Line(["history", "changed"], env=KEYRING, without=None),
        Line(["history", "purged"], env=KEYRING, without=None),
    )


def project(home: Filling) -> None:
    """A project that may start commands, with a killed run's lease, a leak, a team and a store to keep in step with."""
    home.write("project/factorywager.toml", _PROJECT)
    home.write("project/lend", _LEND, 0o755)
    home.write("project/tell", "#!/bin/sh\necho asked >> asked\necho made-up-told\n", 0o755)
    home.do("set", "shell-token", "--service", _SERVICE, stdin="made-up-shell-token")
    home.do("allow", at="project")
    home.check("permission", Line(["get", "TOLD_TOKEN"], "project"), files=["project/asked"])
    home.do("get", "CACHED_TOKEN", at="project")
    home.check("cached source", Line(["get", "CACHED_TOKEN"], "project"), files=["project/asked"])

    home.do("run", "sh", "-c", "kill -KILL $PPID", at="project", status=-9)
    home.check(
        "lease",
        Line(["lease", "list", "--json"]),
        Line(["lease", "cleanup"], without=None),
        Line(["lease", "list", "--json"]),
        files=["project/revoked"],
    )

    _hook(home)
    _leak(home)
    _team(home)


def _hook(home: Filling) -> None:
    """A shell that has loaded the project's value, and asks again: in the project, and outside."""
    told = home.do("hook", "bash", "--update", at="project").out.decode()
    (state,) = re.findall("FACTORYWAGER_HOOK='(.*?)'", told)
    env = {"FACTORYWAGER_HOOK": state, "SHELL_TOKEN": "made-up-shell-token"}
    varying = ["_factorywager_", "export FACTORYWAGER_HOOK"]
    home.check("hook", *(Line(["hook", "bash", "--update"], at, env, without=varying) for at in ("project", "home")))


def _leak(home: Filling) -> None:
    """A value in git's history, which `scan` has found."""
    home.write("project/notes", "it is made-up-shell-token\n")
    git = ["git", "-C", str(home.home / "project"), "-c", "user.name=alice", "-c", "user.email=alice@example.com"]
    for words in (
        ["init", "--quiet", "--template="],
        ["add", "notes"],
        ["commit", "--quiet", "-m", "Add notes"],
    ):
        subprocess.run([*git, *words], check=True, timeout=60)
    (home.home / "project/notes").unlink()
    home.do("scan", ".", at="project", status=20)
    home.check(
        "leak",
        Line(["rotate", "--plan", "--json"], "project"),
        Line(["rotate", "--due"], "project", without=None),
        Line(["rotate", "--plan", "--json"], "project", without=["due"]),
    )


def _team(home: Filling) -> None:
    """Two members, one of whom has his key in a vault of his own; and a sync with their file."""
    bob = {"FACTORYWAGER_HOME": f"{MOUNT}/key-file", "FACTORYWAGER_VAULT_KEY_FILE": f"{MOUNT}/elsewhere.key"}
    shared = ["--service", "com.example.shared"]
    team = {"FACTORYWAGER_STORE": "team"}
    home.write("project/bob.pub", home.do("team", "key", env=bob).out.decode())
    home.do("team", "init", "alice", at="project")
    home.do("team", "add", "bob", "bob.pub", at="project")
    for name in ("theirs", "both", "ours"):
        home.do("set", name, *shared, at="project", env=team, stdin=f"made-up-{name}")
    entries = Line([*VALUES, *shared], "project", team)
    home.check("team", Line(["team", "list", "--json"], "project"), entries)
    home.check(
        "team, another member",
        entries._replace(env={**bob, **team}),
        Line(["set", "new", *shared], "project", {**bob, **team}, "made-up-new"),
        entries._replace(without=DATES),
    )
    home.check("team, a member leaves", Line(["team", "remove", "bob"], "project", without=None), entries)

    home.do("sync", "apply", at="project")
    own = ["--service", _SERVICE]
    home.do("set", "ours", *own, stdin="made-up-newer")
    home.do("set", "both", *own, stdin="made-up-here")
    home.do("set", "both", *shared, at="project", env=team, stdin="made-up-there")
    home.do("sync", "plan", "--save", "plan.json", at="project")
    ours = Line([*VALUES, *own], without=DATES)
    theirs = entries._replace(without=DATES)
    home.check("sync", Line(["sync", "status", "--json"], "project"), Line(["sync", "plan", "--json"], "project"))
    home.check(
        "sync, as planned", Line(["sync", "apply", "--plan", "plan.json"], "project", without=None), ours, theirs
    )
    home.check(
        "sync, undone",
        Line(["sync", "apply", "--there", "both"], "project", without=None),
        ours,
        Line(["sync", "undo"], "project", without=None),
        Line(["sync", "undo"], "project", without=None),
        ours,
        theirs,
    )


def other_programs(home: Filling) -> None:
    """Programs that ask this one, a store that is a program, and copies of what a server has said."""
    home.write("home/.local/bin/git-credential-factorywager", "#!/bin/sh\n", 0o755)
    home.write("home/.gitconfig", "[user]\n\tname = Alice\n")
    home.do("integrate", "git", "git.example.com")
    home.check("integration", Line(["integrate", "git", "--undo"], without=None), files=["home/.gitconfig"])

    git = "protocol=https\nhost=git.example.com\n\n"
    home.do("helper", "git", "get", env={"FACTORYWAGER_VAULT_MODE": "passphrase"}, stdin=git, status=7)

    home.write(
        "home/.config/factorywager/stores.toml",
        '[mates]\nget = ["cat", "mates/{entry}"]\nset = ["dd", "of=mates/{entry}", "status=none"]\n'
        'list = ["ls", "mates"]\nentry = "{name}"\nmissing = "No such file"\n',
    )
    home.write("home/mates/token", "made-up-mate\n")
    mates = {"FACTORYWAGER_STORE": "mates"}
    home.check("stores.toml", Line(["set", "new"], env=mates, stdin="made-up-new"), Line(VALUES, env=mates))

    with tempfile.TemporaryDirectory() as directory:
        server = Development(Path(directory))
        try:
            env = {"FACTORYWAGER_STORE": "openbao", "FACTORYWAGER_OFFLINE": "8h"}
            env |= {name: server.environment[name] for name in ("BAO_ADDR", "BAO_TOKEN")}
            home.do("set", "token", env=env, stdin="made-up-far")
            home.do("get", "token", env=env)
        finally:
            server.stop()
    home.check("offline copy", Line(["get", "token"], env=env))


def audit(home: Filling) -> None:
    """The log of the main vault, which goes on in every check."""
    home.do("audit", "on")
    home.do("get", "api-token")
    home.do("audit", "checkpoint", "--output", "reports/first.note", at="")
    export = ["audit", "export", "ecs", "--cursor", "reports/cursor"]
    home.do(*export, at="")
    home.do("set", "api-token", stdin="made-up-token")
    verify = Line(["audit", "verify", "--json", "--checkpoint", "reports/first.note"], "", without=["records"])
    home.check("audit log", Line(["audit", "show", "api-token", "--json"]), verify)
    newer = Line(["set", "api-token"], stdin="made-up-newer")
    home.check("audit log, goes on", newer, verify, Line(export, "", without=None))
