"""A program gets the values of the selected profile, or a warning lists the ones that it may miss."""

import json
import os
from fnmatch import fnmatchcase

import pytest

from factorywager.model.settings import DROPPED_VARIABLE
from factorywager.project.dotenv.profiles import list_missing_files

from .checkout import COMMENT, NEXT, PRODUCTION, PYTHON, REFERENCE, TEST_FILE, Checkout

Files = dict[str, str]

SETTING = {".env": "KEY=dev", ".env.production": "KEY=live"}
OVERRIDE = "python-dotenv-override"
PASSED = {"compose.yaml": "services:\n  app:\n    environment:\n      - KEY"}
LOST = "warning: * KEY[: ]"


@pytest.mark.parametrize(
    ("files", "name", "expected"),
    [
        ({".env": "KEY=typed"}, "KEY", "live"),
        ({".env": "KEY=dev # disabled"}, "KEY", "live"),
        ({**COMMENT, ".env.production": "KEY="}, "KEY", "live"),
        ({**COMMENT, **TEST_FILE}, "KEY", "live"),
        ({".env": "KEY=dev # comment\nURL=db/${KEY}"}, "URL", "db/live"),
        ({".env": "KEY=dev # comment\nURL=db/$KEY"}, "URL", "db/live"),
    ],
)
def test_a_stored_value_of_the_profile_wins_over_any_dotenv_line(
    shop: Checkout, files: Files, name: str, expected: str
) -> None:
    shop.add(files, NEXT, declare={"KEY": ""}, toml=PRODUCTION)
    shop.store("shop/production/key", "live")
    assert shop.deliver("jest", profiles="production").variables.get(name) == expected


@pytest.mark.parametrize(
    ("files", "loaders", "line", "message"),
    [
        (SETTING, PYTHON, "python", None),
        (SETTING, OVERRIDE, "python", LOST),
        ({**SETTING, ".env": "PORT=80"}, OVERRIDE, "python", None),
        ({**SETTING, ".env": "KEY=live"}, OVERRIDE, "python", None),
        (SETTING, "dotenv-values", "python", f"{LOST}*NAME:-VALUE"),
        (SETTING, "wrangler", "wrangler", None),
        (SETTING, "compose-env-file", "docker compose up", LOST),
        (SETTING | PASSED, "compose-env-file", "docker compose up", None),
        (SETTING, f"{PYTHON} compose-env-file", "python", None),
        ({".env": "", ".env.production": "NODE_OPTIONS=--inspect"}, PYTHON, "python", "warning: *NODE_OPTIONS*shell"),
        ({**SETTING, ".env.production": "KEY=${UNSET}"}, NEXT, "next", "note: *KEY"),
    ],
)
def test_run_warns_if_a_profile_s_setting_may_not_reach_the_app(
    shop: Checkout, files: Files, loaders: str, line: str, message: str | None
) -> None:
    shop.add(files, loaders, toml=PRODUCTION)
    shop.deliver(line, profiles="production").assert_messages(message)


@pytest.mark.parametrize(
    ("files", "loaders", "service", "message"),
    [
        ({".env": "KEY=typed"}, OVERRIDE, "shop/production", LOST),
        ({".env": "KEY=typed"}, NEXT, "shop/production", LOST),
        ({".env": ""}, "dotenv-values", "shop/production", LOST),
        ({".env": "KEY=a b"}, "dotenv-values", "shop/production", f"{LOST}*export"),
        ({".env": "KEY=typed"}, PYTHON, "shop/production", None),
        (COMMENT | TEST_FILE, NEXT, "shop/production", None),
        (COMMENT | TEST_FILE, OVERRIDE, "shop/production", None),
        (REFERENCE, "dotenv-values", "shop/production", None),
    ],
)
def test_run_warns_if_a_profile_s_stored_value_may_not_reach_the_app(
    shop: Checkout, files: Files, loaders: str, service: str, message: str | None
) -> None:
    shop.add(files, loaders, declare={"KEY": ""}, toml=PRODUCTION)
    shop.store(f"{service}/key", "li$ve")
    messages = [each for each in shop.deliver("app", profiles="production").messages if each.startswith("warning")]
    assert [fnmatchcase(each, f"{message}*") for each in messages] == [True] * (message is not None)


@pytest.mark.parametrize(
    ("files", "profile", "missing", "is_named"),
    [
        ({".env": "PORT=80"}, "production", True, True),
        ({".env": "PORT=80"}, "production", False, False),
        ({".env": "PORT=80"}, "", True, False),
        ({".env": "PORT=80", ".env.production.local": "PORT=81"}, "production", True, False),
        ({**COMMENT, ".env.test": "PORT=80", "web/.env": "PORT=80"}, "production", True, False),
    ],
)
def test_selected_profile_s_missing_dotenv_file_is_reported_if_another_file_has_settings(
    shop: Checkout, files: Files, profile: str, missing: bool, is_named: bool
) -> None:
    shop.add({**files, ".env.production": "KEY=live # comment"})
    if missing:
        (shop.root / ".env.production").unlink()
    paths = [path for path, _ in list_missing_files(shop.open(profiles=profile).dotenv.layouts[0])]
    assert paths == [str(shop.root / ".env.production")] * is_named


@pytest.mark.parametrize("needs_reason", [False, True])
def test_run_skips_env_production_if_its_profile_requires_a_reason_and_none_is_given(
    shop: Checkout, needs_reason: bool
) -> None:
    shop.add({**REFERENCE, ".env.production": "KEY=live # reference"}, NEXT)
    manifest = shop.root / "factorywager.toml"
    if needs_reason:
        manifest.write_text(manifest.read_text().replace("inherits", 'reason = "required"\ninherits'))
    delivered = shop.deliver("NODE_ENV=production next build")
    assert ("live" in delivered.variables.values()) != needs_reason
    assert ("--reason" in str(delivered.messages)) == needs_reason


@pytest.mark.parametrize(("loaders", "names"), [("", ["HOST"]), ("dotenv turbo", ["HOST", "URL"])])
def test_a_line_with_a_secret_passes_turborepo_only_if_a_task_loads_its_file(shop: Checkout, loaders, names) -> None:
    production = "KEY=live # comment\nHOST=live\nURL=db://${KEY}@live"
    shop.add({".env.production": production, "turbo.json": '{"tasks": {"dev": {}}}'}, loaders)
    dropped = shop.deliver("turbo run dev", profiles="production").variables[DROPPED_VARIABLE]
    assert list(json.loads(dropped)[0]) == names


def test_a_secret_that_is_escaped_for_the_preload_is_masked(shop: Checkout) -> None:
    shop.add({".env": "KEY=typed"}, f"{NEXT} turbo", declare={"KEY": ""}, toml=PRODUCTION)
    shop.store("shop/production/key", "li$ve")
    assert r"li\$ve" in shop.deliver("app", profiles="production").delivery.list_secrets_to_mask(()).values()


def test_run_with_a_profile_at_the_root_does_not_export_an_app_s_plaintext_dotenv_value(shop: Checkout) -> None:
    shop.add({".env": "A=a # comment"}, PYTHON, members=["web"], toml=PRODUCTION)
    shop.add({".env": "KEY=typed"}, PYTHON, folder="web", declare={"KEY": ""}, toml=PRODUCTION)
    assert shop.deliver("app", profiles="default production").variables == {"A": "a"}


@pytest.mark.parametrize(
    ("makefile", "message"),
    [("include .env", "warning: make takes PORT"), ("include .env .env.production", "note: *only if it loads")],
)
def test_a_shell_with_a_profile_is_warned_if_the_makefile_does_not_include_the_profile_s_dotenv_file(
    shop: Checkout, makefile: str, message: str
) -> None:
    shop.add({".env": "PORT=80", ".env.production": "PORT=81", "Makefile": makefile}, f"{NEXT} make", toml=PRODUCTION)
    shop.deliver(profiles="production", is_for_run=False).assert_messages(message)
    # On Windows, make does not get the profile's values either.
    shop.deliver("make", profiles="production").assert_messages(message if os.name == "nt" else None)
