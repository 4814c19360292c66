"""Add the data that 1.5.0 introduced to a home; see `fill.py`."""

from .checks import BUS, Line
from .filling import Filling
from .place import MOUNT

# Two mock hosts, each of which keeps a secret as a file. The checksum of a value stands for its modification time.
_SEND = '#!/bin/sh\nmkdir -p host && cat > "host/$1"\n'
_GH = r"""#!/bin/sh
mkdir -p github && cd github
[ "$1" = --version ] && echo "gh version 2.102.0"
case $2 in
set) cat > "$3" ;;
delete) rm "$3" ;;
list)
  rows=$(for name in $(ls); do printf '{"name": "%s", "updatedAt": "%s"},' "$name" "$(cksum < "$name")"; done)
  echo "[${rows%,}]" ;;
esac
"""
_PRODUCTION = "STRIPE_KEY=made-up-live-0Do5nM26\nMAIL_PASSWORD=made-up-mail-1Ep6oL37\n"


def fill(home: Filling) -> None:
    """All of it."""
    push_to_command(home)
    push_to_github(home)
    remember_keyring(home)
    remember_fallback(home)
    move_projects(home)
    allow_shell(home)


def push_to_command(home: Filling) -> None:
    """A host that cannot list its secrets, so that only the record says what it has."""
    at = "pushed"
    _import_production(home, at)
    home.write(f"{at}/send", _SEND, 0o755)
    home.do("push", "command", "--profile", "production", "--yes", "--", "./send", "{name}", at=at)
    assert list(home.home.glob("home/.local/share/factorywager/pushes/vault/*.json"))

    check = Line(["push", "--check", "--json"], at, without=["detail"])
    change = Line(["set", "STRIPE_KEY", "--profile", "production"], at, stdin="made-up-newer-live", without=None)
    push = Line(["push", "--yes", "--json"], at, without=["detail"])
    files = [f"{at}/host/STRIPE_KEY", f"{at}/host/MAIL_PASSWORD"]
    home.check("push record, a new value", check, change, check, push, check, files=files)
    home.check("push record, forgotten", Line(["push", "command", "--forget"], at, without=None), check, files=files)


def push_to_github(home: Filling) -> None:
    """A host on which one secret was changed after the push, and that has another one from elsewhere."""
    at = "pushed-github"
    env = {"PATH": f"{MOUNT}/{at}/bin:/usr/bin:/bin"}
    _import_production(home, at)
    home.write(f"{at}/bin/gh", _GH, 0o755)
    home.do("push", "github", "--profile", "production", "--yes", "--", "--repo", "acme/shop", at=at, env=env)
    home.write(f"{at}/github/MAIL_PASSWORD", "made-up-changed-on-the-host")
    home.write(f"{at}/github/OTHER_TOKEN", "made-up-of-a-teammate")

    push = Line(["push", "--yes", "--json"], at, env, without=["detail"])
    home.check(
        "push record, changed on the host",
        push._replace(words=["push", "--check", "--json"]),
        push,
        files=[f"{at}/github/MAIL_PASSWORD"],
    )
    home.check(
        "push record, pruned",
        Line(["delete", "STRIPE_KEY", "--profile", "production"], at, without=None),
        push._replace(words=[*push.words, "--prune"]),
        files=[f"{at}/github"],
    )


def remember_keyring(home: Filling) -> None:
    """The keyring is the default store, so a command without a bus fails instead of using an empty vault."""
    without_bus = _use_default_store("default-keyring")
    with_bus = without_bus | {"DBUS_SESSION_BUS_ADDRESS": BUS}
    service = ["--service", "com.example.default"]
    home.do("set", "token", *service, env=with_bus, stdin="made-up-in-the-keyring")
    assert (home.home / "default-keyring/default-store").read_text() == "secret-service\n"
    get = Line(["get", "token", *service], env=without_bus)
    home.check("default store, keyring", get, get._replace(env=with_bus), files=["default-keyring/default-store"])


def remember_fallback(home: Filling) -> None:
    """The vault was used for lack of a keyring. The keyring that appears later has secrets too."""
    without_bus = _use_default_store("default-vault")
    home.do("set", "token", env=without_bus, stdin="made-up-in-the-vault")
    assert (home.home / "default-vault/default-store").read_text() == "fallback\n"
    get = Line(["get", "token"], env=without_bus)
    from_keyring = Line(["get", "api-token"], env=without_bus | {"DBUS_SESSION_BUS_ADDRESS": BUS})
    home.check("default store, fallback", get, from_keyring, get, files=["default-vault/default-store"])


def move_projects(home: Filling) -> None:
    """A project whose secrets were moved from the keyring to a sealed vault."""
    at = "moved"
    env = _use_default_store("moved-vault") | {"DBUS_SESSION_BUS_ADDRESS": BUS}
    env["XDG_STATE_HOME"] = f"{MOUNT}/moved-state"  # so that the other projects of this home stay where they are
    home.write(f"{at}/.env", "API_TOKEN=made-up-moved-2Fq7pK48\n")
    home.do("import", at=at, env=env)
    home.do("store", "init", "--mode", "sealed", "--move-projects", "--yes", at=at, env=env)
    assert list(home.home.glob("moved-vault/moved-services/*"))
    run = Line(["run", "printenv", "API_TOKEN"], at, env)
    undo = Line(["store", "init", "--move-projects", "--undo", "--yes"], at, env, without=None)
    from_keyring = Line(["get", "API_TOKEN", "--store", "secret-service"], at, env)
    home.check("moved projects", run, undo, run, from_keyring)


def allow_shell(home: Filling) -> None:
    """A project whose variables the shell hook may load."""
    at = "in-the-shell"
    home.write(f"{at}/.env", "API_TOKEN=made-up-shell-3Gr8qJ59\n")
    home.do("import", at=at)
    home.do("allow", "--shell", at=at)
    home.check("allowed in the shell", Line(["allow", "--shell", "--json"], at))


def _import_production(home: Filling, at: str) -> None:
    home.write(f"{at}/.env", "STRIPE_KEY=made-up-test-4Hs9rI60\nMAIL_PASSWORD=made-up-local-5It0sH71\n")
    home.write(f"{at}/.env.production", _PRODUCTION)
    home.do("import", ".env", ".env.production", at=at)


def _use_default_store(folder: str) -> dict[str, str]:
    """The variables of a user who names no store, and whose data is in this folder."""
    return {"FACTORYWAGER_HOME": f"{MOUNT}/{folder}", "FACTORYWAGER_STORE": ""}
