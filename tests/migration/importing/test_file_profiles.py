"""A deployment's file, such as ``.env.prod.db``, is not imported or shared as development's."""

import pytest

from factorywager.project.dotenv.syntax.profile_names import UNCLEAR, suggest_profile

from .in_process import ImportProject
from .workshop import OTHER, SECRET, read, read_manifest, write

pytestmark = pytest.mark.external

LIVE = "Pz4Mv8Qe1Ys6Kd3Ht9Bn"
FILES = {".env": f"API_KEY={SECRET}\n", ".env.prod": f"API_KEY={OTHER}\n", ".env.prod.db": f"DB_PASSWORD={LIVE}\n"}
STORED = {"api-key": SECRET, "prod/api-key": OTHER, "prod/db-password": LIVE}
# What an import of FILES wrote before files had a recorded profile.
EARLIER = {
    "factorywager.toml": """\
[project]
name = "shop"
service = "local.shop"

[profiles.prod]
inherits = ["default"]

[dotenv]
files = [".env", ".env.prod", ".env.prod.db"]

[secrets]
API_KEY = {}
DB_PASSWORD = {}
""",
    ".env": "# API_KEY=fw://local.shop/api-key\n",
    ".env.prod": "# API_KEY=fw://local.shop%2Fprod/api-key\n",
    ".env.prod.db": "# DB_PASSWORD=fw://local.shop/db-password\n",
}
MISFILED = ".env.prod.db was imported as development's"


@pytest.fixture
def earlier(shop: ImportProject) -> ImportProject:
    write(shop, EARLIER)
    for entry, value in {"api-key": SECRET, "prod/api-key": OTHER, "db-password": LIVE}.items():
        shop.store(entry, value)
    return shop


@pytest.mark.parametrize(
    ("path", "profile"),
    [
        *((path, "prod") for path in (".env.prod.db", ".env.db.prod", "prod.db.env", "prod.env", ".env-prod")),
        *((path, "prod") for path in (".env.prod.db.local", ".env.local.prod", ".env.prod.bak", "deploy/prod/.env")),
        *((path, "production") for path in (".envs/.production/.postgres", ".dev.vars.production", ".env.Production")),
        *((path, None) for path in (".env.dev.db", ".env.docker.dev", ".env.local.development")),
        (".env.test.db", "test"),
        (".env.eu.db", "eu"),
        (".env.stage.db", "staging"),
        *((path, UNCLEAR) for path in (".env.us.db", ".env.prod.staging", "prod-db.env", "non-prod.env")),
        *((path, None) for path in (".env", ".env.production.local", ".env.prod-db", ".env.local.db", "dev.env")),
        *((path, None) for path in (".env.prod.db.example", ".envs/.local/.postgres", "product.env", "qa/.env")),
        (".dev.vars", None),
    ],
)
def test_a_path_suggests_its_profile(path: str, profile: str | None) -> None:
    assert suggest_profile(path, {"eu", "staging"}) == profile


def test_a_second_development_file_goes_with_the_first() -> None:
    assert suggest_profile(".env.dev.db", {"dev"}) == "dev"
    assert suggest_profile(".env.docker.dev", {"development"}) is None


def test_a_second_production_file_belongs_to_production_until_the_undo(shop: ImportProject) -> None:
    shop.import_files(FILES, "import .env .env.prod .env.prod.db")
    assert shop.read_store() == STORED
    assert read_manifest(shop)["secrets"]["DB_PASSWORD"] == {"required": ["prod"]}
    assert shop.fw("get DB_PASSWORD --profile prod").text == f"{LIVE}\n"
    assert "no problems found" in shop.fw("check").unwrapped
    assert "No new secrets" in shop.fw("import").text

    shop.fw("import --undo --all")
    assert {name: read(shop, name) for name in FILES} == FILES


def test_compose_gets_each_folders_file_in_its_own_profile(shop: ImportProject) -> None:
    files = {".envs/.local/.postgres": f"DB_PASSWORD={SECRET}\n", ".envs/.production/.postgres": FILES[".env.prod.db"]}
    for index, path in enumerate(files):
        write(shop, {f"stack{index}.yml": f"services:\n  db:\n    image: postgres\n    env_file: ./{path}\n"})
    shop.import_files(files, f"import {' '.join(files)}")
    assert shop.read_store() == {"db-password": SECRET, "production/db-password": LIVE}
    for path in files:  # a comment would give the container nothing
        assert "DB_PASSWORD=${FW_DB_PASSWORD_" in read(shop, path)


def test_setup_does_not_create_a_second_production_file_from_its_example(shop: ImportProject) -> None:
    shop.import_files({**FILES, ".env.prod.db.example": "DB_PASSWORD=\n"}, "import .env .env.prod.db")
    (shop.directory / ".env.prod.db").unlink()
    shop.fw("setup")
    assert not (shop.directory / ".env.prod.db").exists()


@pytest.mark.parametrize(("profile", "entry"), [("eu", "eu/db-password"), ("default", "db-password")])
def test_a_file_with_an_unclear_profile_waits_for_the_option(shop: ImportProject, profile: str, entry: str) -> None:
    write(shop, {".env": FILES[".env"], ".env.eu.db": FILES[".env.prod.db"]})
    output = shop.fw("import .env .env.eu.db", status=20).unwrapped
    assert "DB_PASSWORD stays in .env.eu.db: its name does not show its profile" in output
    assert "`fw import .env.eu.db --profile NAME`" in shop.fw("check").unwrapped
    assert shop.read_store() == {"api-key": SECRET}

    shop.fw(f"import .env.eu.db --profile {profile}")
    assert shop.read_store() == {"api-key": SECRET, entry: LIVE}
    assert "no problems found" in shop.fw("check").unwrapped


def test_a_new_profile_is_rejected_for_a_file_that_does_not_create_it(shop: ImportProject) -> None:
    write(shop, {"prod.json": f'{{"DB_PASSWORD": "{LIVE}"}}'})
    assert "unknown profile 'eu'" in shop.fw("import prod.json --yes --profile eu", status=2).err
    assert shop.read_store() == {}


def test_an_earlier_import_works_and_warns_until_the_file_is_imported_again(earlier: ImportProject) -> None:
    earlier.fw("import")
    earlier.fw("import .env.prod.db --dry-run")
    assert earlier.fw("get DB_PASSWORD").text == f"{LIVE}\n"
    assert MISFILED in earlier.fw("check").unwrapped

    assert "Moved DB_PASSWORD of .env.prod.db to the profile prod" in earlier.fw("import .env.prod.db").text
    assert earlier.read_store() == STORED
    assert "fw://local.shop%2Fprod/db-password" in read(earlier, ".env.prod.db")
    for command in ("check", "check --profile prod"):
        assert "no problems found" in earlier.fw(command).unwrapped


def test_the_profile_of_an_earlier_import_still_exports_its_secret(earlier: ImportProject) -> None:
    earlier.fw("export --profile prod --secrets -o ../deployed.txt")
    assert LIVE in read(earlier, "../deployed.txt")


def test_check_warns_in_a_clone_that_lacks_the_file(earlier: ImportProject) -> None:
    (earlier.directory / ".env.prod.db").unlink()
    assert MISFILED in earlier.fw("check --offline").unwrapped


def test_an_earlier_import_can_be_confirmed_as_developments(earlier: ImportProject) -> None:
    before = earlier.read_store()
    earlier.fw("import .env.prod.db --profile default")
    assert earlier.read_store() == before
    assert "no problems found" in earlier.fw("check").unwrapped


def test_importing_again_does_not_overwrite_the_profiles_value(earlier: ImportProject) -> None:
    earlier.store("prod/db-password", OTHER)
    before = earlier.read_store()
    assert "has another value for DB_PASSWORD" in earlier.fw("import .env.prod.db", status=12).unwrapped
    assert earlier.read_store() == before


def test_importing_again_keeps_a_value_that_development_has_too(earlier: ImportProject) -> None:
    earlier.append(".env", EARLIER[".env.prod.db"])
    earlier.fw("import .env.prod.db")
    assert earlier.read_store() == {**STORED, "db-password": LIVE}


def test_an_interrupted_move_is_finished_by_the_same_command(earlier: ImportProject) -> None:
    earlier.interrupt("import .env.prod.db", at="factorywager.toml")
    earlier.fw("import .env.prod.db")
    assert earlier.read_store() == STORED


def test_a_push_skips_the_secrets_of_an_earlier_import(earlier: ImportProject) -> None:
    earlier.fw("team init ann")
    earlier.fw("allow")
    assert "it is from .env.prod.db" in earlier.fw("team push --yes", status=22).unwrapped
    assert earlier.fw("get API_KEY --store team").text == f"{SECRET}\n"
    earlier.fw("get DB_PASSWORD --store team", status=3)
