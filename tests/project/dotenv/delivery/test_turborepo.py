"""Turborepo's hash follows the values that a command gets."""

import json

import pytest

from factorywager.errors import ConflictError

from ..checkout import NEXT, PRODUCTION, Checkout

_DIGEST = "TURBO_FW_VALUES"
_BUILD = "turbo run build"


def _add_project(shop: Checkout, *, env: tuple[str, ...] = (_DIGEST,), inputs: str = ".env*") -> None:
    config = json.dumps({"tasks": {"build": {"inputs": [inputs], "env": env}}})
    files = {".env": "KEY=dev # reference\nOTHER=x # reference", "turbo.json": config}
    shop.add(files, f"{NEXT} turbo", toml=PRODUCTION)


def test_the_digest_changes_with_a_value_and_with_the_profile(shop: Checkout) -> None:
    _add_project(shop)
    first = shop.deliver(_BUILD)
    first.assert_messages()
    assert "TURBO_CACHE_DIR" not in first.variables

    production = shop.deliver(_BUILD, profiles="default production").variables[_DIGEST]
    shop.store("shop/key", "new")
    assert len({first.variables[_DIGEST], production, shop.deliver(_BUILD).variables[_DIGEST]}) == 3


def test_the_digest_does_not_depend_on_the_suffix_of_a_reference(shop: Checkout) -> None:
    _add_project(shop)
    digest = shop.deliver(_BUILD).variables[_DIGEST]
    text = (shop.root / ".env").read_text()
    shop.write({".env": text.replace(shop.find_variable(".env:KEY"), "FW_KEY_0123ABCD")})
    assert shop.deliver(_BUILD).variables[_DIGEST] == digest


def test_the_digest_reveals_nothing_of_a_secret_that_the_command_does_not_get(shop: Checkout) -> None:
    _add_project(shop)
    digest = shop.deliver(_BUILD, excluded=["KEY"]).variables[_DIGEST]
    shop.store("shop/key", "new")
    assert shop.deliver(_BUILD, excluded=["KEY"]).variables[_DIGEST] == digest


@pytest.mark.parametrize(("inputs", "is_saved"), [("src/**", False), (".env*", True)])
def test_there_is_no_digest_without_a_hashed_file_or_in_an_export(shop: Checkout, inputs: str, is_saved: bool) -> None:
    _add_project(shop, inputs=inputs)
    assert _DIGEST not in shop.deliver(_BUILD, is_saved=is_saved).variables


def test_each_set_of_values_gets_its_own_cache_while_the_entry_is_missing(shop: Checkout) -> None:
    _add_project(shop, env=())
    first = shop.deliver(_BUILD)
    first.assert_messages()
    shop.store("shop/key", "new")
    assert shop.deliver(_BUILD).variables["TURBO_CACHE_DIR"] != first.variables["TURBO_CACHE_DIR"]

    for command in (f"TURBO_TOKEN=x {_BUILD}", f"TURBO_CACHE_DIR=x {_BUILD}", f"{_BUILD} --cache-dir=x"):
        delivered = shop.deliver(command)
        delivered.assert_messages("warning: Turborepo replays no task*run `fw import`")
        assert delivered.variables["TURBO_FORCE"] == "true"
    assert "TURBO_FORCE" not in first.variables
    shop.deliver("TURBO_TOKEN=x next dev").assert_messages()


def test_no_task_is_replayed_from_a_configured_remote_cache_while_the_entry_is_missing(shop: Checkout) -> None:
    _add_project(shop, env=())
    config = {"tasks": {"build": {"inputs": [".env*"]}}, "remoteCache": {"enabled": True}}
    shop.write({"turbo.json": json.dumps(config)})
    assert shop.deliver(_BUILD).variables["TURBO_FORCE"] == "true"


@pytest.mark.parametrize(("version", "message"), [("2.5.6", "warning: this version of Turborepo"), ("2.9.0", None)])
def test_run_warns_if_the_installed_turborepo_drops_the_references(
    shop: Checkout, version: str, message: str | None
) -> None:
    _add_project(shop)
    text = (shop.root / ".env").read_text().replace("${FW_", "${TURBO_FW_")
    shop.write({".env": text, "node_modules/turbo/package.json": json.dumps({"version": version})})
    shop.deliver(_BUILD).assert_messages(message)
    shop.deliver(f"{_BUILD} --env-mode=loose").assert_messages()


@pytest.mark.parametrize(("task", "is_warned_of"), [("dev", False), ("start", True), ("$TASK", True)])
def test_the_unused_cache_is_not_mentioned_for_a_task_that_has_none(
    shop: Checkout, task: str, is_warned_of: bool
) -> None:
    _add_project(shop)
    tasks = {"build": {"inputs": [".env"]}, "dev": {"cache": False}, "start": {"cache": False, "dependsOn": ["^build"]}}
    shop.write({"turbo.json": json.dumps({"tasks": tasks})})
    message = "warning: Turborepo replays no task" if is_warned_of else None
    shop.deliver(f"TURBO_TOKEN=x turbo run {task}").assert_messages(message)


def test_a_cached_task_stops_if_only_its_own_script_has_run(shop: Checkout, monkeypatch: pytest.MonkeyPatch) -> None:
    _add_project(shop)
    tasks = {"build": {"inputs": [".env*"]}, "dev": {"inputs": [".env*"], "cache": False}, "lint": {}}
    shop.write({"turbo.json": json.dumps({"tasks": tasks, "globalEnv": [_DIGEST]})})
    monkeypatch.setenv("TURBO_HASH", "0123")
    for task in ("dev", "lint"):
        monkeypatch.setenv("npm_lifecycle_event", task)
        shop.deliver(f"next {task}")

    monkeypatch.setenv("npm_lifecycle_event", "build")
    with pytest.raises(ConflictError, match="would replay this build"):
        shop.deliver("next build")
    monkeypatch.setenv(_DIGEST, "4567")
    shop.deliver("next build")
