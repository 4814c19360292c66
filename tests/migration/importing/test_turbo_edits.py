"""`import` makes Turborepo pass and hash the secrets, and `check` fails while an entry is missing."""

import json
import subprocess

import pytest

from harness.parts import require

from .in_process import ImportProject
from .workshop import NEXT, SECRET, read, write

pytestmark = pytest.mark.external

_CONFIG = """\
{
  // for every app
  "tasks": {
    "build": {
      "inputs": ["$TURBO_DEFAULT$", ".env*"],
      "env": [
        "CI" // set by the job
      ]
    },
    "lint": {}
  }
}
"""
_EDITED = '{\n  "globalEnv": ["TURBO_FW_VALUES"],\n' + _CONFIG[2:]
_PASSING = '{\n  "globalPassThroughEnv": ["TURBO_FW_*"],\n'


def _make_workspace(version: str = "^2.9.0", config: str = _CONFIG, name: str = "turbo.json") -> dict[str, str]:
    return {
        "package.json": json.dumps({"workspaces": ["apps/*"], "devDependencies": {"turbo": version}}),
        name: config,
        "apps/web/package.json": NEXT["package.json"],
        "apps/web/.env": f"AUTH_SECRET={SECRET}\n",
    }


@pytest.mark.parametrize("name", ["turbo.json", "turbo.jsonc"])
def test_import_adds_the_entries_and_the_undo_removes_them(shop: ImportProject, name: str) -> None:
    write(shop, _make_workspace("2.5.6", name=name))
    assert f"Added TURBO_FW_ variables to {name}" in shop.fw("import --dry-run").unwrapped
    assert read(shop, name) == _CONFIG

    assert f"Added TURBO_FW_ variables to {name}" in shop.fw("import").unwrapped
    assert read(shop, name) == _PASSING + _EDITED[2:]
    assert "Turborepo" not in shop.fw("check").unwrapped

    shop.fw("import --undo")
    assert read(shop, name) == _CONFIG


def test_check_fails_until_a_repeated_import_adds_a_missing_entry(shop: ImportProject) -> None:
    shop.import_files(_make_workspace())
    write(shop, {"turbo.json": _CONFIG})
    output = shop.fw("check --offline", status=12).unwrapped
    assert 'turbo.json lacks "TURBO_FW_VALUES" in globalEnv' in output

    assert "Added TURBO_FW_ variables to turbo.json" in shop.fw("import").unwrapped
    assert read(shop, "turbo.json") == _EDITED
    shop.fw("check")
    assert "Nothing was changed" in shop.fw("import").unwrapped


@pytest.mark.parametrize(
    ("wanted", "installed", "is_added", "is_required"),
    [("^2.5.0", None, True, False), ("^2.5.0", "2.5.6", True, True), ("^2.5.0", "2.10.1", False, False)],
)
def test_the_references_are_listed_unless_turborepo_is_known_to_pass_them(
    shop: ImportProject, wanted: str, installed: str | None, is_added: bool, is_required: bool
) -> None:
    config = '{"tasks": {"dev": {}}}'
    if installed:
        write(shop, {"node_modules/turbo/package.json": json.dumps({"version": installed})})
    shop.import_files(_make_workspace(wanted, config))
    assert ("TURBO_FW_*" in read(shop, "turbo.json")) is is_added
    write(shop, {"turbo.json": config})
    shop.fw("check", status=12 if is_required else 0)


@pytest.mark.parametrize(
    ("config", "reason"),
    [
        (_CONFIG.replace('"lint"', "lint"), "turbo.json needs an edit, but is not valid JSON"),
        ('{"tasks": {"build": {"inputs": [".env"]}}, "globalEnv": "CI"}', 'add "TURBO_FW_VALUES" in globalEnv'),
    ],
)
def test_secrets_stay_if_the_edit_is_impossible(shop: ImportProject, config: str, reason: str) -> None:
    write(shop, _make_workspace(config=config))
    assert reason in shop.fw("import", status=20).unwrapped
    assert SECRET in read(shop, "apps/web/.env")

    shop.fw("import --only AUTH_SECRET")
    assert SECRET not in read(shop, "apps/web/.env")
    assert read(shop, "turbo.json") == config


@pytest.mark.parametrize(("ignored", "is_added"), [(".env\n", False), ("", True)])
def test_a_file_that_git_does_not_ignore_is_an_input_of_every_task(shop: ImportProject, ignored, is_added) -> None:
    require("git")
    subprocess.run(["git", "init", "-q"], check=True)
    shop.import_files(_make_workspace(config='{"tasks": {"build": {}}}') | {".gitignore": ignored})
    assert ("TURBO_FW_VALUES" in read(shop, "turbo.json")) is is_added


@pytest.mark.posix("symbolic links")
def test_import_does_not_edit_a_configuration_outside_of_the_project(
    shop: ImportProject, tmp_path_factory: pytest.TempPathFactory
) -> None:
    outside = tmp_path_factory.mktemp("other") / "turbo.json"
    outside.write_text(_CONFIG)
    write(shop, _make_workspace(name="notes.txt"))
    (shop.directory / "turbo.json").symlink_to(outside)
    shop.fw("import", status=20)
    assert outside.read_text() == _CONFIG
