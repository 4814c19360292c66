"""Add the data that 1.6.0 introduced to a home; see `fill.py`."""

from .checks import Line
from .filling import Filling
from .place import MOUNT

_PRODUCTION = ("--profile", "production")
_TEAM = ("--store", "team")
_GIT = "git -c user.name=alice -c user.email=alice@example.com"  # by default, git records this machine's name
_COMMIT = f"git add --all && {_GIT} commit --quiet -m"
_CREATE_REPOSITORY = f"git init --quiet --template= && echo '.env*' > .gitignore && {_COMMIT} \"Start $PWD\""

# A service that accepts each value in the file `valid`. It is a target of `rotate`.
_SERVICE = r"""#!/bin/sh
case $1 in
describe) echo '{"verbs": ["mint", "install", "verify", "revoke"], "overlap": true}' ;;
mint) echo made-up-minted-6Ju1tG82 ;;
install) echo made-up-minted-6Ju1tG82 >> valid ;;
verify) grep -qFf valid ;;
revoke) sed -i "/$(sed 's/.*"value": "\([^"]*\)".*/\1/')/d" valid ;;
esac
"""
_ROTATED = """[project]
name = "leaver"

[secrets.QUEUE_TOKEN]
rotate = { driver = "command", command = ["./service"] }
"""

# A GitHub that keeps a secret as a file. The variables NAME and ID say which repository the checkout leads to.
_GH = r"""#!/bin/sh
mkdir -p github && cd github
[ "$1" = --version ] && echo "gh version 2.102.0"
case $2 in
view) echo "{\"id\": \"${ID:-R_1}\", \"url\": \"https://github.com/acme/${NAME:-shop}\"}" ;;
set) cat > "$3" ;;
list)
  rows=$(for name in $(ls); do printf '{"name": "%s", "updatedAt": "%s"},' "$name" "$(cksum < "$name")"; done)
  echo "[${rows%,}]" ;;
esac
"""

# The hooks keep the path of `fw`. At this one, they find whichever version uses the home.
_LAUNCHER = """#!/bin/sh
code='import runpy, sys; del sys.argv[0]; runpy.run_module("factorywager", run_name="__main__")'
exec "$PYTHON" -c "$code" "$0" "$@"
"""
# It starts as in the virtual environment, whose interpreter is a link to one machine's and is not kept.
_PYTHON_APP = """import glob, os, site, sys

sys.prefix = os.path.abspath(".venv")
site.addsitedir(*glob.glob(".venv/lib/*/site-packages"))
print(os.getenv("API_TOKEN"))
"""

_COMPOSE = """services:
  app:
    image: shop
    environment:
      SESSION_SECRET: ${SESSION_SECRET:-changeme}
"""


def fill(home: Filling) -> None:
    """All of it."""
    restrict_profile(home)
    remove_member(home)
    own_service(home)
    push_to_destination(home)
    skip_on_host(home)
    install_hooks(home)
    guard_compose(home)


def restrict_profile(home: Filling) -> None:
    """Alice and Bob can read production, and Carol cannot. Alice has a copy of the checkout from before that."""
    at = "restricted"
    older = "restricted-older"
    alice = _log_in("alice")
    bob = _log_in("bob")
    carol = _log_in("carol")
    home.write(f"{at}/.env", "STRIPE_KEY=made-up-test-7Kv2uF93\n")
    home.write(f"{at}/.env.production", "STRIPE_KEY=made-up-live-8Lw3vE04\n")
    home.shell(_CREATE_REPOSITORY, at=at)
    home.do("import", ".env", ".env.production", at=at, env=alice)
    _create_team(home, at, "bob", "carol")
    home.do("team", "push", "STRIPE_KEY", at=at, env=alice)
    home.do("team", "push", "STRIPE_KEY", *_PRODUCTION, at=at, env=alice)
    home.shell(f"{_COMMIT} Share && cp -a . ../{older}", at=at)
    home.do("team", "restrict", "production", "bob", at=at, env=alice)
    home.do("set", "MAIL_PASSWORD", *_PRODUCTION, *_TEAM, "--yes", at=at, env=alice, stdin="made-up-mail-9Mx4wD15")
    assert (home.home / at / "factorywager.production.team").exists()

    get = Line(["get", "STRIPE_KEY", *_PRODUCTION], at, bob)
    change = Line(["set", "STRIPE_KEY", *_PRODUCTION, *_TEAM, "--yes"], at, bob, "made-up-newer-live", None)
    members = Line(["team", "list", "--json"], at, bob)
    home.check(
        "restricted profile",
        members,
        get._replace(words=["run", *_PRODUCTION, "printenv", "STRIPE_KEY", "MAIL_PASSWORD"]),
        get._replace(env=carol),
        Line(["get", "STRIPE_KEY"], at, carol),
    )
    home.check(
        "restricted profile, a new value and member",
        change,
        Line(["team", "add", "carol", *_PRODUCTION], at, alice, without=None),
        get._replace(env=carol),
    )
    write_older = change._replace(at=older, env=alice)
    trust = Line(["team", "trust", "--yes"], older, alice, without=None)
    home.check("seen team files, before the restriction", write_older, trust, write_older)

    other = "other-team"
    home.shell(f"mkdir {other} && cp {older}/factorywager.toml {other}", at="")
    home.do("team", "init", "carol", at=other, env=carol)
    home.do("team", "add", "alice", home.do("team", "key", env=alice).out.decode().strip(), at=other, env=carol)
    home.do("set", "STRIPE_KEY", *_TEAM, at=other, env=carol, stdin="made-up-of-another-team")
    home.do("get", "STRIPE_KEY", *_TEAM, at=older, env=alice)
    replace = Line([f"../{other}/factorywager.team", "."], older, program="cp")
    read = Line(["get", "STRIPE_KEY", *_TEAM], older, alice)
    home.check("seen team files, another team", replace, read, trust, read)


def remove_member(home: Filling) -> None:
    """Carol has left. One value that she knows is still in use, and one is replaced but not yet revoked."""
    at = "leaver"
    older = "leaver-older"
    alice = _log_in("alice")
    bob = _log_in("bob")
    known = "made-up-known-0Ny5xC26"
    home.write(f"{at}/factorywager.toml", _ROTATED)
    home.write(f"{at}/service", _SERVICE, 0o755)
    home.write(f"{at}/valid", "made-up-queue-1Oz6yB37\n")
    home.shell(_CREATE_REPOSITORY, at=at)
    home.do("set", "QUEUE_TOKEN", at=at, env=alice, stdin="made-up-queue-1Oz6yB37")
    home.do("set", "API_TOKEN", at=at, env=alice, stdin=known)
    _create_team(home, at, "bob", "carol")
    home.do("team", "push", "API_TOKEN", "QUEUE_TOKEN", at=at, env=alice)
    home.shell(f"{_COMMIT} Share && cp -a . ../{older}", at=at)
    home.do("team", "remove", "carol", at=at, env=alice)
    home.do("allow", at=at, env=alice)
    home.do("rotate", "--exposed", "--yes", at=at, env=alice, status=22)

    members = Line(["team", "list", "--json"], at, bob)  # Bob has seen nothing, so only the file tells him
    change = Line(["set", "API_TOKEN", *_TEAM, "--yes"], at, bob, "made-up-unknown", None)
    home.check("to rotate", members, change, members, change._replace(stdin=known), members)
    checklist = Line(["rotate", "--exposed", "--dry-run", "--json"], at, alice)
    home.check(
        "rotation until deployed",
        checklist,
        Line(["rotate", "--resume", "QUEUE_TOKEN"], at, alice, without=None),
        Line(["valid"], at, program="cat"),
        Line(["rotate", "--exposed", "--yes", "--no-wait"], at, alice, without=None),
        checklist,
        files=[f"{at}/valid"],
    )
    home.check(
        "seen team files, before the removal",
        change._replace(at=older, env=alice),
        Line(["team", "pull", "QUEUE_TOKEN"], older, alice, without=None),
        Line(["get", "QUEUE_TOKEN", "--store", "vault"], older, alice),
        change._replace(at=older),
    )


def own_service(home: Filling) -> None:
    """Three repositories with one service: its owner, which has moved, one that shares it, and an unrelated one."""
    env = _log_in("alice")
    for at in ("owner", "sharer", "stranger"):
        home.write(f"{at}/factorywager.toml", '[project]\nname = "api"\nservice = "local.api"\n[secrets.API_TOKEN]\n')
        home.shell(_CREATE_REPOSITORY, at=at)
    home.do("set", "API_TOKEN", at="owner", env=env, stdin="made-up-owned-2Pa7zA48")
    home.do("allow", at="sharer", env=env)
    home.shell(f"mv owner owner-moved && {_GIT} clone --quiet --template= owner-moved owner-clone", at="")
    get = Line(["get", "API_TOKEN"], "stranger", env)
    home.check("service owner", get, *(get._replace(at=at) for at in ("sharer", "owner-clone", "owner-moved")))


def push_to_destination(home: Filling) -> None:
    """A push of a secret, and of a variable that a dotenv line builds from it."""
    at = "destination"
    env = _install_gh(home, at)
    url = "DATABASE_URL=postgresql://app:${DB_PASSWORD}@db.example/shop"
    home.write(f"{at}/.env", f"DB_PASSWORD=made-up-password-3Qb8aZ59\n{url}\n")
    home.shell(_CREATE_REPOSITORY, at=at)
    home.do("import", at=at, env=env)
    home.do("push", "github", "--profile", "default", "--yes", at=at, env=env)
    home.shell("cp -a destination destination-copy && sed -i s/db.example/localhost/ destination-copy/.env", at="")

    change = Line(["set", "DB_PASSWORD"], at, env, "made-up-newer", None)
    push = Line(["push", "--yes", "--json"], at, env, without=["detail"])
    home.check(
        "push record, destination",
        change,
        push._replace(env=env | {"ID": "R_2"}, without=None),
        push._replace(env=env | {"NAME": "renamed"}),
        files=[f"{at}/github/DB_PASSWORD", f"{at}/github/DATABASE_URL"],
    )
    home.check(
        "push record, a changed line",
        push._replace(at="destination-copy"),
        Line(["../destination-copy/.env", "."], at, program="cp"),
        push,
        files=["destination-copy/github/DATABASE_URL", f"{at}/github/DATABASE_URL"],
    )


def skip_on_host(home: Filling) -> None:
    """A host that already had the only secret. It gets no pushes, but a rotation waits for it."""
    at = "skipped"
    env = _install_gh(home, at)
    for name in ("valid", "github/QUEUE_TOKEN"):
        home.write(f"{at}/{name}", "made-up-queue-4Rc9bY60\n")
    home.write(f"{at}/service", _SERVICE, 0o755)
    home.write(f"{at}/factorywager.toml", _ROTATED.replace("leaver", at))
    home.do("set", "QUEUE_TOKEN", at=at, env=env, stdin="made-up-queue-4Rc9bY60")
    home.do("allow", at=at, env=env)
    home.do("push", "github", "--profile", "default", "--yes", at=at, env=env, status=22)
    home.check(
        "push record, skipped",
        Line(["push", "--check"], at, env, without=None),
        Line(["rotate", "QUEUE_TOKEN"], at, env, without=None),
        files=[f"{at}/valid"],
    )


def install_hooks(home: Filling) -> None:
    """Both start hooks, a checkout that was set up but not imported, and a copy of it that was neither."""
    at = "hooked"
    env = _log_in("dave")
    home.write("launcher/fw", _LAUNCHER, 0o755)
    home.write(f"{at}/factorywager.toml", '[project]\nname = "hooked"\n[secrets.API_TOKEN]\n')
    home.write(f"{at}/app.py", _PYTHON_APP)
    home.write(f"{at}/app.js", "console.log(process.env.API_TOKEN);\n")
    home.shell(f"cp -a . ../{at}-copy", at=at)
    home.do("set", "API_TOKEN", at=at, env=env, stdin="made-up-hooked-5Sd0cX71")
    home.do("setup", at=at, env=env)
    home.shell('"$PYTHON" -m venv --without-pip .venv', at=at)
    home.shell(f"{MOUNT}/launcher/fw integrate python && {MOUNT}/launcher/fw integrate node", at=at, env=env)
    home.shell("rm -r .venv/bin .venv/lib/*/site-packages/__pycache__ && : > .venv/pyvenv.cfg", at=at)
    assert list(home.home.glob("dave/state/factorywager/set-up/*"))
    assert not list(home.home.glob("dave/state/factorywager/folders/*"))

    python = Line(["-c", '"$PYTHON" app.py'], at, env, program="sh")
    undo = Line(["integrate", "python", "--undo"], at, env, without=None)
    home.check("start hook, Python", python, undo, python)
    script = f"{MOUNT}/dave/data/factorywager/start-hooks/start.cjs"
    node = Line(["--require", script, "app.js"], at, env, program="node")
    undo = undo._replace(words=["integrate", "node", "--undo"])
    home.check("start hook, Node", node, node._replace(at=f"{at}-copy"), undo, node)


def guard_compose(home: Filling) -> None:
    """An import whose line stops Compose without `fw run`."""
    at = "compose"
    env = _log_in("alice")
    home.write(f"{at}/compose.yaml", _COMPOSE)
    home.write(f"{at}/.env", "SESSION_SECRET=made-up-session-6Te1dW82\n")
    home.do("import", at=at, env=env)
    assert "FW_RUN" in (home.home / at / ".env").read_text()
    run = Line(["run", "printenv", "SESSION_SECRET", "FW_RUN"], at, env)
    home.check("guard for Compose", run, Line(["import", "--undo"], at, env, without=None), files=[f"{at}/.env"])


def _log_in(user: str) -> dict[str, str]:
    """The variables of a user whose vault and records are in a folder of that name."""
    return {"XDG_DATA_HOME": f"{MOUNT}/{user}/data", "XDG_STATE_HOME": f"{MOUNT}/{user}/state"}


def _create_team(home: Filling, at: str, *members: str) -> None:
    """Of Alice and these members."""
    home.do("team", "init", "alice", at=at, env=_log_in("alice"))
    for name in members:
        key = home.do("team", "key", env=_log_in(name)).out.decode().strip()
        home.do("team", "add", name, key, at=at, env=_log_in("alice"))


def _install_gh(home: Filling, at: str) -> dict[str, str]:
    """Return the variables with which Alice finds the mock."""
    home.write(f"{at}/bin/gh", _GH, 0o755)
    return _log_in("alice") | {"PATH": f"{MOUNT}/{at}/bin:/usr/bin:/bin"}
