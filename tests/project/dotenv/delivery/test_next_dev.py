"""`next dev` follows the edits of a setting, because `fw run` leaves its line to Next.js."""

import json

import pytest

from ..checkout import NEXT, NODE, Checkout

_SETTINGS = {"API_URL": "one", "NEXT_PUBLIC_NAME": "shop", "PORTAL_URL": "portal", "NEXT_API_URL": "api"}
_EARLY_SETTINGS = {"PORT": "4000", "TZ": "UTC", "NEXT_TELEMETRY_DISABLED": "1"}
_DOTENV = "\n".join(f"{name}={value}" for name, value in (_SETTINGS | _EARLY_SETTINGS).items())


def _format_package(**scripts: str) -> dict[str, str]:
    return {"package.json": json.dumps({"scripts": scripts, "dependencies": {"next": "*"}})}


@pytest.mark.parametrize(
    ("script", "command"),
    [
        ("next dev", "npm run dev"),
        ("next", "yarn dev"),
        ("next dev --turbopack -H localhost", "pnpm dev --port=4001"),
        ("next dev -p ${PORT}", "npm run dev -- -H 0.0.0.0"),
        ("cross-env NODE_OPTIONS=--inspect next dev", "npm run dev"),
        ("other", "npx next dev"),
        ("other", "pnpm exec next dev"),
        ("other", "node_modules/.bin/next dev"),
    ],
)
def test_next_dev_gets_only_the_settings_that_it_needs_before_loading_the_dotenv_file(
    shop: Checkout, script: str, command: str
) -> None:
    shop.add({".env": _DOTENV, **_format_package(dev=script)}, NEXT)
    delivered = shop.deliver(command)
    assert delivered.variables == _EARLY_SETTINGS
    delivered.assert_messages()


@pytest.mark.parametrize(
    ("scripts", "command"),
    [
        ({"dev": "next dev", "predev": "node seed.js"}, "npm run dev"),
        ({"dev": "node seed.js && next dev"}, "npm run dev"),
        ({"dev": "next dev --turbo;./worker"}, "npm run dev"),
        ({"dev": "next dev -H $API_URL"}, "npm run dev"),
        ({"dev": "URL=$API_URL next dev"}, "npm run dev"),
        ({"dev": "next dev blog"}, "npm run dev"),
        ({"dev": "next dev"}, "npm run dev -- blog"),
        ({"dev": "next dev"}, "npm run dev --workspace=api"),
        ({"build": "next build"}, "npm run build"),
        ({}, "npm"),
        ({}, ""),
    ],
)
def test_run_delivers_all_dotenv_settings_if_the_script_may_run_more_than_next_dev(
    shop: Checkout, scripts: dict[str, str], command: str
) -> None:
    shop.add({".env": _DOTENV, **_format_package(**scripts)}, NEXT)
    assert shop.deliver(command).delivery.settings == _SETTINGS | _EARLY_SETTINGS


def test_next_dev_gets_the_settings_of_a_parent_folder_s_dotenv_file(
    shop: Checkout, monkeypatch: pytest.MonkeyPatch
) -> None:
    shop.add({".env": "SHARED=1"}, f"{NEXT} {NODE}", members=["web"])
    shop.add({".env": "API_URL=one"}, NEXT, folder="web")
    monkeypatch.chdir("web")
    assert shop.deliver("next dev").variables == {"SHARED": "1"}


def test_next_dev_gets_the_settings_of_the_selected_profile(shop: Checkout) -> None:
    shop.add({".env": "API_URL=one", ".env.staging": "API_URL=staging\nKEY=k # comment"}, NEXT)
    assert shop.deliver("next dev", profiles="staging").variables["API_URL"] == "staging"
