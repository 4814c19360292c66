"""`next dev` follows the edits of a setting, because `fw run` leaves its line to Next.js."""

from __future__ import annotations

import json

import pytest

from addons.integrations.start_hooks.node_user import TOKEN, NodeUser, link_starters, write_files
from harness.parts import require

from ..checkout import NEXT, NODE, Checkout

_SETTINGS = {"API_URL": "one", "NEXT_PUBLIC_NAME": "shop", "PORTAL_URL": "portal"}
_EARLY_SETTINGS = {"PORT": "4000", "TZ": "UTC", "NEXT_TELEMETRY_DISABLED": "1"}
_DOTENV = "\n".join(f"{name}={value}" for name, value in (_SETTINGS | _EARLY_SETTINGS).items())

# Starts the server, and reports what it serves before and after an edit. It edits until the watcher has noticed.
_VISITOR = """const fs = require("fs");
const [program, ...words] = process.argv.slice(2);
const server = require("child_process").spawn(program, words, { stdio: ["ignore", "pipe", "inherit"], detached: true });
const edit = () => fs.writeFileSync(".env", fs.readFileSync(".env", "utf8").replace("=one", "=two"));
async function visit() {
  const env = await (await fetch("http://localhost:3000/api/env")).json();
  fs.appendFileSync(`${process.env.HOME}/report`, `${env.API_TOKEN} ${env.API_URL}\\n`);
}
(async () => {
  let editing;
  for await (const line of require("readline").createInterface(server.stdout)) {
    if (/Ready/.test(line)) await visit().then(() => (editing = setInterval(edit, 500)));
    if (editing && /Reload env/.test(line)) break;
  }
  clearInterval(editing);
  await visit();
})().finally(() => process.kill(-server.pid, "SIGKILL"));
"""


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
    assert shop.deliver(command).variables == _SETTINGS | _EARLY_SETTINGS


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


@pytest.mark.external
@pytest.mark.long
@pytest.mark.parametrize("prefix", ["", "fw run --"], ids=["plaintext twin", "imported"])
def test_the_real_server_serves_an_edited_setting_without_a_restart(tmp_path, prefix: str) -> None:
    require("ip")
    user = NodeUser(tmp_path)
    files = {
        ".env": f"API_TOKEN={TOKEN}\nAPI_URL=one\n",
        "pages/api/env.js": "export default (_, response) => response.json(process.env);",
        **_format_package(dev="next dev"),
    }
    if prefix:
        user.import_project("shop", files)
    else:
        user.create_project("shop", files)
    link_starters(user.directory, "dev-servers")
    write_files(user.home, {"visitor.cjs": _VISITOR})

    report = user.collect("PATH=$PATH:/usr/sbin ip link set lo up", f"node ~/visitor.cjs {prefix} npm run dev")
    assert report.splitlines() == [f"{TOKEN} one", f"{TOKEN} two"]
