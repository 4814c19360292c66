"""A tool's protected credential stays protected: in undo data, through its logouts, and from npm's scripts."""

import json
import os
import sys
import time
from base64 import b64encode
from contextlib import closing
from pathlib import Path
from urllib.parse import quote

import pytest

from factorywager.addons.integrations.passwords import Passwords
from factorywager.addons.integrations.setup.integrations import INTEGRATIONS
from factorywager.errors import ConflictError
from factorywager.flow.blocking import run
from factorywager.model import Secret
from factorywager.model.ref import HELPERS_SERVICE
from factorywager.operations import Operations
from factorywager.records.journal import Stage
from factorywager.records.reader import JournalReader
from factorywager.running.npm_credentials import _uses_registry
from harness import protection
from harness.command_line import CommandLine
from harness.parts import require

from .protected_project import ProtectedProject
from .readers import answer_once, run_unasked

long = pytest.mark.long
TOKEN = "made/Up:12345@67890"
AUTH = b64encode(f"dev:{TOKEN}".encode()).decode()
# The tool, its entry, and what its file had. kubectl's stands for any encoding that no search recognizes.
LOGINS = [
    ("docker", HELPERS_SERVICE, "docker:dev@r.example", AUTH),
    ("kubectl", HELPERS_SERVICE, "kubectl:admin", TOKEN[::-1]),
    ("pnpm", HELPERS_SERVICE, "npm:r.example", TOKEN[::-1]),
    ("pip", "r.example", "dev", f"https://dev:{quote(TOKEN, safe='')}@r.example/simple"),
    ("docker", "com.example.renamed", "token", AUTH),
]


@pytest.fixture
def shop(command: CommandLine) -> ProtectedProject:
    return ProtectedProject(command.directory)


def record_released_run(shop: ProtectedProject, tool: str, text: str) -> None:
    """Write the journal that `fw integrate` of 1.4.0 wrote."""
    item = INTEGRATIONS.codec.decode({"tool": tool, "path": str(shop.directory / tool), "new": False})
    with shop.open_store() as store, closing(JournalReader.from_operations(Operations(store), INTEGRATIONS)) as records:
        with closing(run(records.open_writer())) as ledger:
            journal = run(ledger.begin([item], {"0/before": Secret(text), "0/after": Secret("{}")}, int(time.time())))
            run(ledger.set_stage(journal, Stage.DONE))


def protect_login(shop: ProtectedProject, name: str, service: str = HELPERS_SERVICE) -> None:
    with shop.open_store() as store:
        protection.protect(store, service, name, TOKEN)


@pytest.mark.smoke
@long
@pytest.mark.parametrize(("tool", "service", "name", "text"), LOGINS)
def test_protect_deletes_plaintext_undo_data_written_by_an_earlier_release(
    shop: ProtectedProject, tool: str, service: str, name: str, text: str
) -> None:
    shop.fw("set --service", service, name, stdin=TOKEN)
    record_released_run(shop, tool, text)
    record_released_run(shop, "cargo", "unrelated-settings")
    shop.back_up("before.age")
    shop.protect_stored("--service", service, name)
    shop.back_up("after.age")
    shop.fw("vault restore before.age --key key")
    assert shop.find_exposed(text, backups=("after.age",)) == []
    assert shop.find_exposed("unrelated-settings")


@long
def test_purge_deletes_released_undo_data(shop: ProtectedProject) -> None:
    shop.fw("set --service", HELPERS_SERVICE, "docker:dev@r.example", stdin=TOKEN)
    record_released_run(shop, "docker", AUTH)
    shop.fw("purge --service", HELPERS_SERVICE, "docker:dev@r.example", "--yes")
    assert shop.find_exposed(AUTH) == []


@pytest.mark.smoke
@long
def test_leftover_undo_data_is_not_backed_up_and_can_be_deleted(shop: ProtectedProject) -> None:
    record_released_run(shop, "docker", AUTH)
    protect_login(shop, "docker:dev@r.example")
    shop.back_up("after.age")
    done = shop.fw("protect --service", HELPERS_SERVICE, "docker:dev@r.example", "--yes")
    assert "undo data of 1 integration" in done.err
    assert shop.find_exposed(AUTH, backups=("after.age",)) == []


@long
def test_protect_deletes_import_undo_data_even_if_the_value_is_escaped_and_the_secret_renamed(
    shop: ProtectedProject,
) -> None:
    (shop.directory / ".env").write_text('API_TOKEN="madeUp12\\"34\\"56\\"78"\n')
    shop.fw("import .env --all")
    shop.fw("rename API_TOKEN NEW_TOKEN --yes")
    shop.protect_stored("NEW_TOKEN")
    assert shop.find_exposed('madeUp12\\"34') == []


@long
def test_git_keeps_a_rejected_password_and_says_how_to_replace_it(shop: ProtectedProject) -> None:
    name = "git:https://dev@r.example"
    protect_login(shop, name)
    git = f"{require('git')[0]} -c 'credential.helper=!{sys.executable} -m factorywager helper git' credential"
    script = f"echo url=https://dev@r.example | {git} fill | {git} reject"
    screen = answer_once(shop, "-c", f"import os; os.system({script!r})").screen
    assert f"`fw set --service {HELPERS_SERVICE} {name}`" in screen
    shop.fw("set --service", HELPERS_SERVICE, name, stdin="made-up-new-token")
    assert shop.reveal(name, HELPERS_SERVICE) == "made-up-new-token"


@pytest.mark.smoke
@long
@pytest.mark.parametrize("is_reference", [False, True])
@pytest.mark.parametrize(
    ("name", "words", "text"),
    [
        ("git:https://dev@r.example", "git erase", "protocol=https\nhost=r.example\nusername=dev\n"),
        ("docker:dev@r.example", "docker erase", "r.example"),
        ("terraform:r.example", "terraform forget r.example", ""),
        ("cargo:r.example", "cargo", '{"v":1,"kind":"logout","registry":{"index-url":"r.example"}}\n'),
    ],
)
def test_credential_helper_logout_fails_and_keeps_a_protected_credential(
    shop: ProtectedProject, name: str, words: str, text: str, is_reference: bool
) -> None:
    if is_reference:
        protect_login(shop, "token", "com.example.shop")
        shop.fw("set --service", HELPERS_SERVICE, name, stdin="fw://com.example.shop/token")
    else:
        protect_login(shop, name)
    status = {"cargo": 0, "docker erase": 1}.get(words, ConflictError.exit_status)
    done = shop.fw(f"helper {words}", stdin=text, status=status)
    assert "protected, so it was not deleted" in done.output
    assert done.status or b'"Err"' in done.out
    shop.fw("get --service", HELPERS_SERVICE, name, status=5)


@pytest.mark.smoke
@long
def test_a_docker_login_that_replaces_several_users_stays_protected(shop: ProtectedProject) -> None:
    protect_login(shop, "docker:dev@r.example")
    shop.fw("set --service", HELPERS_SERVICE, "docker:r.example", stdin="made-up-for-any-user")
    shop.fw("helper docker store", stdin=json.dumps({"ServerURL": "r.example", "Username": "ci", "Secret": TOKEN}))
    assert shop.reveal("docker:ci@r.example", HELPERS_SERVICE) == TOKEN


@long
@pytest.mark.smoke
def test_python_keyring_replaces_but_does_not_delete_a_password(shop: ProtectedProject) -> None:
    protect_login(shop, "dev", "r.example")
    with shop.open_store() as store:
        passwords = Passwords(Operations(store, strict=None))
        with pytest.raises(ConflictError, match="protected"):
            run(passwords.delete("r.example", "dev"))
        run(passwords.set("r.example", "dev", Secret("made-up-new-token")))
    assert shop.reveal("dev", "r.example") == "made-up-new-token"


@long
def test_npm_gets_a_protected_token_only_for_the_registry(shop: ProtectedProject) -> None:
    (npm,) = require("npm")
    Path(shop.env["HOME"], ".npmrc").write_text("//127.0.0.1:9/:_authToken=made-up-publishing-token\n")
    shop.env |= {"npm_config_update_notifier": "false", "npm_config_registry": "http://127.0.0.1:9/"}
    shop.env["PATH"] += f"{os.pathsep}{Path(sys.executable).parent}"
    shop.fw("integrate npm")
    shop.protect_stored("--service", HELPERS_SERVICE, "npm:127.0.0.1:9")
    show = "echo started; env; cat $npm_config_globalconfig; true"
    package = {"name": "app", "version": "1.0.0", "scripts": {"dev": show, "prepack": show}}
    (shop.directory / "package.json").write_text(json.dumps(package))
    done = run_unasked(shop, "-m", "factorywager", "run", "--", npm, "run", "dev")
    assert done.status == 0
    assert "started" in done.screen
    assert "made-up-publishing" not in done.screen
    assert "skipped the protected npm:127.0.0.1:9" in done.screen
    done = answer_once(shop, "-m", "factorywager", "run", "--", npm, "publish", "--dry-run", "--offline")
    assert "_authToken=made-up-publishing-token" in done.screen


def test_uses_registry_tells_registry_commands_from_local_npm_commands(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    (tmp_path / "node_modules/.bin").mkdir(parents=True)
    (tmp_path / "node_modules/.bin/vite").touch()
    monkeypatch.chdir(tmp_path)
    local = "npm start,npm t,npm -w api run publish,npm ls,pnpm dev,pnpm --filter web dev,npx vite,npm exec -- vite"
    remote = "npm i,npm ci,npm --tag next publish,npm whoami,pnpm -r publish,pnpm dlx vite,npx @acme/tool,pnpx tool"
    assert [line for line in f"{local},{remote}".split(",") if _uses_registry(line.split())] == remote.split(",")


@long
@pytest.mark.parametrize(
    ("typed", "name"), [("git:https://r.example", "git:https://dev@r.example"), ("npm:r.example", "npm:r.example")]
)
def test_protect_accepts_a_tool_credential_s_url_and_the_prompt_shows_its_full_entry_name(
    shop: ProtectedProject, typed: str, name: str
) -> None:
    shop.fw("set --service", HELPERS_SERVICE, name, stdin=TOKEN)
    shop.protect_stored(typed)
    assert f"wants {name}" in answer_once(shop, "-m", "factorywager", "get", "--service", HELPERS_SERVICE, name).prompt
