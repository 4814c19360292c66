"""Fills a home with everything that a released program can store: `.ci/record` calls it for a new release.

    PYTHONPATH=tests python -m released.fill PROGRAM DIRECTORY

All values are made up.
"""

import sys
import tempfile
from pathlib import Path

from . import imports, projects, release_1_4, release_1_5, release_1_6, written_files
from .checks import BUS, DATES, KEYRING, VALUES, Line
from .filling import Filling
from .place import MOUNT, desktop

# Names and values that only programs store: no command line takes them.
_ODD = """
from factorywager import Secret
from factorywager.blocking import Secrets

secrets = Secrets(service="com.example.odd", interactive=False)
for name in ("-dash", "a=b", "tab\\there", "two\\nlines", "fw://a/b", "../up", " ", "ключ/密钥", "🗝", "n" * 300):
    secrets.set(name, "of " + name)
secrets.set("empty", "")
secrets.set("bytes", Secret(bytes(range(1, 256))))
secrets.set("lines", "one\\r\\ntwo\\n\\n")
secrets.set("long", "made-up-long-" * 900)
"""


def vault(home: Filling) -> None:
    """The vault that the first write makes: its key is in a file beside it."""
    home.do("set", "api-token", stdin="made-up-token")
    home.do("set", "expiring", "--expires", "2099-12-31", stdin="made-up-expiring")
    for number in range(12):
        home.do("set", "changed", stdin=f"made-up-{number}")
    home.do("store-token", stdin="made-up-tier-token")
    home.do("store-db", "db.example", "5432", "shop", "-", "shop db", stdin="p@ss/word:made up")
    home.do("generate-jwt")
    home.python(_ODD)
    home.check("entries", Line(VALUES), Line([*VALUES, "--service", "com.example.odd"]))
    home.check("bytes", Line(["get", "bytes", "--service", "com.example.odd", "--no-newline"]))
    home.check("the guide's entries", Line(["get-token"]), Line(["get-db", "--url"]), Line(["get-db", "--json"]))
    home.check(
        "history, vault",
        Line(["history", "changed", "--json"]),
        Line(["restore", "changed", "7"]),
        Line(["get", "changed"]),
        Line(["set", "changed"], stdin="made-up-last"),
        Line(["get", "changed"]),
    )


def keys(home: Filling) -> None:
    """Vaults whose keys are kept in the other ways."""
    home.write("passphrase.txt", "correct horse battery staple\n", 0o600)
    for mode, own in {
        "passphrase": {"FACTORYWAGER_VAULT_PASSPHRASE_FILE": f"{MOUNT}/passphrase.txt"},
        "key-file": {"FACTORYWAGER_VAULT_KEY_FILE": f"{MOUNT}/elsewhere.key"},
        "sealed": {"DBUS_SESSION_BUS_ADDRESS": BUS},
    }.items():
        env = {"FACTORYWAGER_HOME": f"{MOUNT}/{mode}", **own}
        home.do("vault", "init", "--mode", mode, env=env)
        home.do("set", "token", stdin="made-up-1", env=env)
        home.do("set", "token", stdin="made-up-2", env=env)
        # two commands, because each takes a second to make a key from a passphrase
        more = Line(["set", "another"], stdin="made-up-3", env=env)
        home.check(f"vault, {mode}", more, Line(VALUES, env=env, without=DATES))


def keyring(home: Filling) -> None:
    """Entries of GNOME Keyring."""
    home.do("set", "api-token", stdin="made-up-token", env=KEYRING)
    home.do("set", "ключ", stdin="välue\nof two lines", env=KEYRING)
    home.check("entries, keyring", Line(VALUES, env=KEYRING))


_FILE = """# of the shop
export DATABASE_PASSWORD="p@ss word {0}"  # kept
DATABASE_HOST=db.example
TIER_API_TOKEN='made-up-tier-{0}'

DEBUG=1
"""


def migrations(home: Filling) -> None:
    """Of each kind, in folders of their own."""
    for name in ("db-password", "database-password"):  # one of them is the entry of DATABASE_PASSWORD
        home.do("set", name, "--service", "com.example.force", stdin="made-up-former")
    for kind, options in {"keep": [], "blank": [], "replace": [], "force": ["--blank"]}.items():
        service = f"com.example.{kind}"
        home.write(f"{kind}/.env", _FILE.format(kind))
        home.do("migrate", f"--{kind}", *options, "--service", service, at=kind)
        _undo(home, kind, service, [".env"])
    _database(home)
    home.write("two/.env", _FILE.format("first"))
    home.write("two/more.env", "JWT_SECRET=made-up-jwt\n")
    home.do("migrate", "--replace", "--service", "com.example.two", ".env", "more.env", at="two")
    _undo(home, "two", "com.example.two", [".env", "more.env"])

    undo = Line(["migrate", "--undo", ".env"], "blank", without=None)
    home.check("vault rekey", Line(["vault", "rekey"], without=None), Line(["get-token"]), undo, files=["blank/.env"])
    home.check("migrate --forget", Line(["migrate", "--forget", "--force"], "blank", without=None), undo)


_DATABASE = "DATABASE_HOST=db\nDATABASE_PORT=5432\nDATABASE_USER=u\nDATABASE_NAME=d\nDATABASE_PASSWORD={0}\n"


def _database(home: Filling) -> None:
    """Its password changes, and the file is migrated again."""
    service = ["--service", "com.example.database"]
    home.write("database/.env", _DATABASE.format("made-up-first"))
    home.write("database/changed.env", _DATABASE.format("made-up-second"))
    home.do("migrate", *service, at="database")
    home.check(
        "migrate again",
        Line(["get-db", "--url", *service]),
        Line(["migrate", "changed.env", *service], "database", without=None),
        Line(["migrate", "changed.env", "--force", *service], "database", without=None),
        Line(["get-db", "--url", *service]),
    )


def _undo(home: Filling, kind: str, service: str, files: list[str]) -> None:
    undo = Line(["migrate", "--undo", *files], kind, without=None)
    entries = Line([*VALUES, "--service", service], without=DATES)
    home.check(f"migrate --undo, {kind}", undo, entries, files=[kind, *(f"{kind}/{file}" for file in files)])


def interrupted(home: Filling) -> None:
    """Migrations that were killed: one before it changed a file, one between two files."""
    for store, number, env in (("vault", 1, {}), ("keyring", 2, KEYRING)):
        at, service = f"killed-{store}", "com.example.killed"
        home.write(f"{at}/.env", _FILE.format("first"))
        home.write(f"{at}/more.env", "JWT_SECRET=made-up-jwt\n")
        home.killed(number, "migrate", "--blank", "--service", service, ".env", "more.env", at=at, env=env)
        entries = Line([*VALUES, "--service", service], env=env, without=DATES)
        files = (at, f"{at}/.env", f"{at}/more.env")
        for verb in ("--resume", "--undo"):
            line = Line(["migrate", verb], at, env, without=None)
            home.check(f"killed migration, {store}, {verb}", line, entries, files=files)


def reports(home: Filling) -> None:
    """Sealed reports, and a baseline, of a folder with copies of an entry's value."""
    home.write("leaky/notes", "the token is made-up-token\n")
    home.write("leaky/clean", "nothing\n")
    for form, options in {"json": ["--json"], "html": ["--html"], "txt": []}.items():
        made = home.do("prove", "leaky", *options, at="", status=20).out.decode()
        home.write(f"reports/report.{form}", made)
        home.write(f"reports/forged.{form}", made.replace("notes", "motes"))
    for name, which in {"reports": "report", "forged reports": "forged"}.items():
        files = (f"reports/{which}.{form}" for form in ("json", "html", "txt"))
        home.check(name, *(Line(["prove", "--verify", file], "", without=None) for file in files))
    home.do("scan", "leaky", "--write-baseline", "reports/baseline.json", at="")
    home.check(
        "baseline",
        Line(["scan", "leaky"], "", without=None),
        Line(["scan", "leaky", "--baseline", "reports/baseline.json"], "", without=None),
    )


def main() -> None:
    program, into = sys.argv[1:]
    with tempfile.TemporaryDirectory() as directory:
        home = Filling(Path(program).absolute(), Path(directory))
        with desktop(home.home) as home.bus:
            vault(home)
            keys(home)
            keyring(home)
            migrations(home)
            interrupted(home)
            reports(home)
            imports.fill(home)
            release_1_4.fill(home)
            release_1_5.fill(home)
            release_1_6.fill(home)
            projects.fill(home)
            written_files.fill(home)
        home.save(Path(into))


if __name__ == "__main__":
    main()
