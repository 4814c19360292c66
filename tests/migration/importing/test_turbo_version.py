"""`import` and `check` warn of a Turborepo that drops the secrets, whether or not it is installed yet."""

from __future__ import annotations

import pytest

from .in_process import ImportProject
from .workshop import NEXT, SECRET, write

pytestmark = pytest.mark.external

WORKSPACE = {
    "package.json": '{"workspaces": ["apps/*"], "devDependencies": {"turbo": "^2.5.0"}}',
    "turbo.json": '{"tasks": {"dev": {}}}',
    "apps/web/package.json": NEXT["package.json"],
    "apps/web/.env": f"AUTH_SECRET={SECRET}\n",
}
WARNING = 'Turborepo 2.5.6 drops secrets and profiles; add "globalPassThroughEnv": ["TURBO_FW_*"] to turbo.json'

# Excerpts of what each tool writes, with a similar name of another version before Turborepo's.
LOCK_FILES = {
    "npm 7 and later": (
        "package-lock.json",
        """{
  "packages": {
    "node_modules/eslint-config-turbo": {
      "version": "2.4.0"
    },
    "node_modules/turbo": {
      "version": "VERSION",
""",
    ),
    "npm 6": ("package-lock.json", '{\n  "dependencies": {\n    "turbo": {\n      "version": "VERSION",\n'),
    "pnpm 9 and later": ("pnpm-lock.yaml", "packages:\n\n  eslint-config-turbo@2.4.0:\n\n  turbo@VERSION:\n"),
    "pnpm 8": ("pnpm-lock.yaml", "packages:\n\n  /eslint-config-turbo@2.4.0:\n\n  /turbo@VERSION:\n"),
    "yarn 1": ("yarn.lock", 'eslint-config-turbo@^2.4.0:\n  version "2.4.0"\n\nturbo@^2.5.0:\n  version "VERSION"\n'),
    "yarn 1 on Windows": ("yarn.lock", '# yarn lockfile v1\r\n\r\nturbo@^2.5.0:\r\n  version "VERSION"\r\n'),
    "yarn 4": (
        "yarn.lock",
        '"eslint-config-turbo@npm:^2.4.0":\n  version: 2.4.0\n\n"turbo@npm:^2.5.0":\n  version: VERSION\n',
    ),
    "bun": (
        "bun.lock",
        '    "eslint-config-turbo": ["eslint-config-turbo@2.4.0", ""],\n\n    "turbo": ["turbo@VERSION", ""],\n',
    ),
}


@pytest.mark.parametrize(("name", "text"), LOCK_FILES.values(), ids=LOCK_FILES)
def test_import_and_check_warn_while_the_lock_file_has_an_old_turborepo(
    shop: ImportProject, name: str, text: str
) -> None:
    write(shop, {**WORKSPACE, name: text.replace("VERSION", "2.5.6")})
    output = shop.fw("import").unwrapped
    assert WARNING in output
    assert "checked that" not in output
    assert WARNING in shop.fw("check").unwrapped

    write(shop, {name: text.replace("VERSION", "2.10.1")})
    assert "Turborepo" not in shop.fw("check").unwrapped


def test_import_warns_if_package_json_pins_an_old_turborepo(shop: ImportProject) -> None:
    write(shop, {**WORKSPACE, "package.json": WORKSPACE["package.json"].replace("^2.5.0", "2.5.6")})
    assert WARNING in shop.fw("import").unwrapped


def test_import_does_not_warn_if_nothing_decides_the_version(shop: ImportProject) -> None:
    write(shop, WORKSPACE)
    assert "Turborepo" not in shop.fw("import").unwrapped


def test_import_does_not_warn_if_a_newer_turborepo_is_installed(shop: ImportProject) -> None:
    lock = {"pnpm-lock.yaml": "packages:\n\n  turbo@2.5.6:\n"}
    write(shop, {**WORKSPACE, **lock, "node_modules/turbo/package.json": '{"version": "2.9.0"}'})
    assert "Turborepo" not in shop.fw("import").unwrapped


def test_import_names_the_roots_turbo_json_if_the_app_has_its_own(shop: ImportProject) -> None:
    own = {"apps/web/turbo.json": '{"extends": ["//"], "tasks": {"dev": {}}}'}
    write(shop, {**WORKSPACE, **own, "node_modules/turbo/package.json": '{"version": "2.5.6"}'})
    output = shop.fw("import").unwrapped
    assert WARNING in output

    write(shop, {"turbo.json": '{"tasks": {"dev": {}}, "globalPassThroughEnv": ["TURBO_FW_*"]}'})
    assert "Turborepo" not in shop.fw("check").unwrapped
