"""What a home holds since the program can import a project, back up a store and revoke a value; see `fill.py`."""

from .checks import DATES, VALUES, Line
from .filling import Filling
from .place import MOUNT

_DOTENV = """# of the shop
SESSION_SECRET="made-up $ession 7Qb2aZ93"  # kept
DB_PASSWORD=made-up-password-8Rc3bY04
DATABASE_URL=postgresql://app:${DB_PASSWORD}@localhost/shop
PORT=3000
"""
_PRODUCTION = "SESSION_SECRET=made-up-production-9Sd4cX15\nPORT=80\n"
_PRINT = ("--", "printenv", "SESSION_SECRET", "DB_PASSWORD", "DATABASE_URL", "PORT")


def fill(home: Filling) -> None:
    """All of it."""
    import_project(home)
    import_profile(home)
    migrate_folder(home)
    revoke_value(home)
    back_up(home)


def import_project(home: Filling) -> None:
    """One import of a file with secrets and settings."""
    at = "imported"
    home.write(f"{at}/.env", _DOTENV)
    home.do("import", at=at)
    run = Line(["run", *_PRINT], at)
    home.check("import, run", run, Line(["export", "--format", "json"], at), Line(["check", "--json"], at))
    home.check("import, the caller's variables", run._replace(env={"SESSION_SECRET": "the caller's", "PORT": "1"}))
    home.check("import, a new value", Line(["set", "DB_PASSWORD"], at, stdin="made-up-newer"), run)
    home.check(
        "import, undone",
        Line(["import", "--undo"], at, without=None),
        Line([*VALUES, "--service", "local.imported"], without=DATES),
        files=[at, f"{at}/.env"],
    )


def import_profile(home: Filling) -> None:
    """Two imports, the second of a profile's file."""
    at = "profiles"
    home.write(f"{at}/.env", _DOTENV)
    home.write(f"{at}/.env.production", _PRODUCTION)
    home.do("import", at=at)
    home.do("import", ".env.production", at=at)
    home.check("import, profile", Line(["run", *_PRINT], at), Line(["run", "--profile", "production", *_PRINT], at))
    home.check(
        "import, profile, undone",
        Line(["import", "--undo", ".env.production"], at, without=None),
        Line(["run", *_PRINT], at),
        Line(["import", "--undo"], at, without=None),
        files=[at, f"{at}/.env", f"{at}/.env.production"],
    )


def migrate_folder(home: Filling) -> None:
    """A folder without a manifest, whose service is on record after its migration is forgotten."""
    at = "folder"
    home.write("neighbour/.env", "FOLDER_TOKEN=made-up-of-the-neighbour\n")
    home.do("migrate", at="neighbour")  # a folder gets its own service if it would overwrite another folder's value
    home.write(f"{at}/.env", "TIER_API_TOKEN=made-up-of-the-folder\nFOLDER_TOKEN=made-up-of-the-folder-too\n")
    home.write(f"{at}/more.env", "MORE_TOKEN=made-up-more-0Te5dW26\n")
    home.do("migrate", "--blank", at=at)
    home.do("migrate", "--forget", "--force", at=at)
    home.check(
        "service of a folder",
        Line(["get-token"], at),
        Line(["get-token"]),
        Line(["migrate", "more.env"], at, without=None),
        Line([*VALUES, "--service", "local.folder"], without=DATES),
    )


def revoke_value(home: Filling) -> None:
    """A previous value that is in a file, and was revoked."""
    service = ["--service", "com.example.revoked"]
    home.write("revoked/notes", "it was made-up-revoked-1Uf6eV37\n")
    home.do("set", "token", *service, stdin="made-up-revoked-1Uf6eV37")
    home.do("set", "token", *service, stdin="made-up-current-2Vg7fU48")
    home.do("revoke", "token", "--done", *service)
    scan = Line(["scan", "revoked", *service], "", without=None)
    home.check("revoked value", scan, Line(["revoke", "token", "--undo", *service], without=None), scan)


def back_up(home: Filling) -> None:
    """A backup that its recovery sheet opens, restored into a new vault."""
    home.write("backups/sheet", "", 0o600)
    home.write("backups/sheet", home.do("vault", "backup", "backups/all.age", "--sheet", at="").out.decode(), 0o600)
    env = {"FACTORYWAGER_HOME": f"{MOUNT}/restored"}
    home.check(
        "backup",
        Line(["vault", "restore", "backups/all.age", "--key", "backups/sheet"], "", env, without=None),
        Line(VALUES, env=env, without=DATES),
        Line([*VALUES, "--service", "com.example.odd"], env=env, without=DATES),
        Line(["history", "changed", "--json"], env=env),
        Line(["import", "--undo"], "imported", env, without=None),
        files=["imported/.env"],
    )
