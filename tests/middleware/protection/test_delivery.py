"""At a terminal, a command prompts once for the protected secrets that it uses, and for no others."""

import json
import sys
from collections.abc import Iterator
from contextlib import closing
from pathlib import Path
from unittest.mock import Mock

import pytest

from factorywager.addons.broker.commands.mcp import Options
from factorywager.addons.broker.commands.mcp_project import AgentProject
from factorywager.addons.broker.commands.mcp_tools import AgentTools
from factorywager.blocking import Secrets
from factorywager.cli.output import Output
from factorywager.cli.reader import parse_options
from factorywager.errors import ArgumentValueError, CanceledError, LockedError
from factorywager.model.ref import HELPERS_SERVICE
from factorywager.stores.vault.store import VaultStore
from harness.brokered import API, TOKEN, BrokerProject, Services
from harness.command_line import CommandLine
from harness.imported import Project
from harness.parts import require_package
from harness.protection import PASSPHRASE, read_stored

from .readers import (
    OTHER,
    PLAIN,
    SIGNING,
    STRIPE,
    answer,
    answer_once,
    create_shop,
    run_unasked,
    start,
    store_protected,
)

pytestmark = pytest.mark.external

FW = ("-m", "factorywager")
REFERENCE = "fw://com.example.other/other-key"


@pytest.fixture
def shop(command: CommandLine) -> CommandLine:
    return create_shop(command)


def test_run_names_all_secrets_and_the_program_in_one_prompt(command: CommandLine) -> None:
    more = '[secrets.URL]\ncompose = "db://${STRIPE_KEY}"\n[secrets.PEM]\nas = { file = "key.pem" }\n'
    shop = create_shop(command, more)
    store_protected("shop", "pem", "made-up-pem")
    store_protected("com.example.third", "third-key", "made-up-third")
    store_protected("com.example.third", "unused-key", "made-up-unused")
    (shop.directory / "more.env").write_text("THIRD=fw://com.example.third/third-key\n")
    script = 'echo "$STRIPE_KEY $SIGNING_KEY $PLAIN_KEY $OTHER $THIRD $URL $(cat "$PEM")"'
    done = answer_once(shop, *FW, "run", "--env-file", "more.env", "--", "sh", "-c", script, OTHER=REFERENCE)
    assert f"{STRIPE} {SIGNING} {PLAIN} {OTHER} made-up-third db://{STRIPE} made-up-pem\n" in done.screen
    wanted = done.prompt.replace(script.lower().replace("_", "-"), "")
    assert all(each in wanted for each in ("sh -c", "stripe-key", "signing-key", "other-key", "third-key", "pem"))
    assert "unused-key" not in wanted
    assert "plain-key" not in wanted


@pytest.mark.parametrize(
    ("line", "shown"),
    [
        ("get STRIPE_KEY", STRIPE),
        (f"get {REFERENCE}", OTHER),
        ("run --mask -- printenv STRIPE_KEY", "[masked:STRIPE_KEY]"),
        (f"run --no-project --resolve-args -- echo {REFERENCE} fw://shop/stripe-key", f"{OTHER} {STRIPE}"),
        ("export --secrets --force", SIGNING),
        ("export --all --format bitwarden --force", OTHER),
        ("inject template --force", f"{STRIPE} {OTHER}"),
        ("scan leaked --protected", "Found 1 plaintext copy"),
    ],
)
def test_each_command_that_reads_protected_secrets_prompts_only_once(shop: CommandLine, line: str, shown: str) -> None:
    (shop.directory / "template").write_text(f"{{{{ STRIPE_KEY }}}} {{{{ {REFERENCE} }}}}\n")
    (shop.directory / "leaked").write_text(STRIPE)
    done = answer_once(shop, *FW, *line.split())
    assert shown in done.screen
    if line.startswith(("inject", "scan", "export --all")):
        assert all(each in done.prompt for each in ("stripe-key", "other-key"))


@pytest.mark.parametrize(
    "line",
    [
        "run --only PLAIN_KEY -- true",
        "run --except STRIPE_KEY --except SIGNING_KEY -- true",
        "run --scope plain -- true",
        "run --only SHELLS -- true",
        "get PLAIN_KEY",
        "export",
        "list --show",
        "check",
        "explain STRIPE_KEY",
        "setup",
    ],
)
def test_unneeded_protected_secret_causes_no_prompt(command: CommandLine, line: str) -> None:
    more = '[secrets.SHELLS]\nname = "stripe-key"\nchain = ["env", "store"]\n[scopes]\nplain = ["PLAIN_KEY"]\n'
    done = run_unasked(create_shop(command, more), *FW, *line.split(), SHELLS="from-the-shell")
    assert done.status == 0, done.screen


def test_export_without_secrets_unlocks_only_a_protected_setting(command: CommandLine) -> None:
    shop = create_shop(command, "[secrets.REGION]\nsecret = false\n")
    store_protected("shop", "region", "made-up-region")
    done = answer_once(shop, *FW, "export")
    assert done.status == 0, done.screen
    assert "made-up-region" in done.screen
    assert "stripe-key" not in done.prompt
    assert STRIPE not in done.screen


def test_hook_loads_only_unprotected_secrets_and_does_not_prompt(shop: CommandLine) -> None:
    shop.fw("allow")
    done = run_unasked(shop, *FW, "hook", "bash", "--update")
    assert PLAIN in done.screen
    assert STRIPE not in done.screen
    assert "skipped STRIPE_KEY (protected)" in done.screen
    assert done.screen.count("STRIPE_KEY") == 1


def test_canceled_prompt_starts_nothing(shop: CommandLine) -> None:
    terminal = start(shop, *FW, "run", "--only", "SIGNING_KEY", "--", "touch", "started")
    terminal.expect("Passphrase")
    terminal.expect(": ")
    terminal.type("\n")
    assert terminal.end() == CanceledError.exit_status
    assert not (shop.directory / "started").exists()


def test_watch_restarts_without_another_prompt(shop: CommandLine) -> None:
    terminal = start(shop, *FW, "run", "--watch", "--", "sh", "-c", 'echo "got $STRIPE_KEY"; exec sleep 60')
    answer(terminal)
    terminal.expect(f"got {STRIPE}")
    store_protected("shop", "stripe-key", "made-up-second")
    terminal.expect("got made-up-second")
    terminal.type("\x03")
    terminal.end()
    assert terminal.screen.count("Passphrase") == 1


@pytest.mark.long
def test_env_file_prompts_once_and_the_prompt_can_be_interrupted(shop: CommandLine) -> None:
    terminal = start(shop, *FW, "env-file", "served")
    terminal.expect("Passphrase")
    terminal.type("\x03")
    terminal.end()
    assert not (shop.directory / "served").exists()
    terminal = start(shop, *FW, "env-file", "served")
    answer(terminal)
    terminal.expect("Serving")
    assert all(STRIPE in (shop.directory / "served").read_text() for _ in range(2))
    terminal.type("\x03")
    assert terminal.end() == 0


@pytest.mark.long
def test_hook_skips_protected_secrets_and_reports_it_once(shop: CommandLine) -> None:
    shop.fw("allow")
    update = 'eval "$(fw hook bash --update 2>> notes)"'
    done = shop.shell(
        'exec bash -c \'fw() { "$0" -m factorywager "$@"; }\n'
        f'{update}; echo made-up-new | fw set PLAIN_KEY; {update}; echo "${{STRIPE_KEY-unset}} $PLAIN_KEY"\' "$PYTHON"'
    )
    assert done.out == b"unset made-up-new\n", done.err
    assert (shop.directory / "notes").read_text().count("skipped STRIPE_KEY (protected)") == 1


@pytest.mark.long
def test_git_prompts_once_and_stores_no_plaintext_copy(command: CommandLine) -> None:
    store_protected(HELPERS_SERVICE, "git:https://example.test", STRIPE)
    git = f"git -c 'credential.helper=!{sys.executable} -m factorywager helper git' credential"
    script = f"printf 'url=https://me@example.test\\n' | {git} fill | tee filled | {git} approve"
    done = answer_once(command, "-c", f"import os; os.system({script!r})")
    assert "git" in done.prompt
    assert f"password={STRIPE}" in (command.directory / "filled").read_text()
    with Secrets("vault") as secrets:
        assert [each.name for each in secrets.list(HELPERS_SERVICE)] == ["git:https://example.test"]


def test_docker_login_as_another_user_stays_protected(command: CommandLine) -> None:
    def log_in(user: str) -> None:
        login = json.dumps({"ServerURL": "example.test", "Username": user, "Secret": f"made-up-{user}"})
        command.fw("helper docker store", stdin=login)

    def find_name() -> str:
        with Secrets("vault") as secrets:
            (info,) = secrets.list(HELPERS_SERVICE)
        return info.name

    log_in("first")
    store_protected(HELPERS_SERVICE, find_name(), STRIPE)
    log_in("second")
    with closing(VaultStore()) as store:
        assert "second" in find_name()
        assert read_stored(store, HELPERS_SERVICE, find_name()).startswith("fw-protected:")


@pytest.mark.long
def test_imported_project_prompts_only_for_the_mode_in_use(command: CommandLine) -> None:
    (command.directory / "package.json").write_text('{"dependencies": {"next": "15.0.0"}}')
    (command.directory / ".env").write_text(f"API_TOKEN={PLAIN}\n")
    (command.directory / ".env.production").write_text(f"API_TOKEN={STRIPE}\n")
    command.fw("import .env .env.production --all")
    (service,) = [each["service"] for each in command.fw("list --all --json").json() if "/" in each["service"]]
    store_protected(service, "api-token", STRIPE)
    done = run_unasked(command, *FW, "run", "--", "env")
    assert done.status == 0, done.screen
    assert PLAIN in done.screen, done.screen
    assert "skipped API_TOKEN" in done.screen, done.screen
    assert STRIPE in answer_once(command, *FW, "run", "--profile", "production", "--", "env").screen


def test_run_fails_as_locked_if_a_url_is_built_from_a_protected_secret_and_it_cannot_prompt(
    command: CommandLine,
) -> None:
    (command.directory / "package.json").write_text('{"dependencies": {"next": "15.0.0"}}')
    (command.directory / ".env").write_text(
        f"DB_PASSWORD={STRIPE}\nDATABASE_URL=postgres://me:{PLAIN}${{DB_PASSWORD}}@db.example.test/shop\n"
    )
    command.fw("import --all")
    service = command.fw("list --json").json()[0]["service"]
    store_protected(service, "db-password", STRIPE)
    command.fw("run --only DATABASE_URL -- env", status=LockedError.exit_status)
    assert f"{PLAIN}{STRIPE}@" in answer_once(command, *FW, "run", "--only", "DATABASE_URL", "--", "env").screen


@pytest.fixture
def brokered(own_environment: None, tmp_path: Path) -> Iterator[BrokerProject]:
    services = Services(tmp_path)
    shop = BrokerProject(tmp_path, services)
    store_protected("shop", "github-token", TOKEN)
    yield shop
    services.stop()


@pytest.mark.long
def test_broker_keeps_the_value_and_its_command_cannot_prompt(brokered: BrokerProject) -> None:
    store_protected(HELPERS_SERVICE, "git:https://example.test", STRIPE)
    curl = f'curl -s -o /dev/null -w "<%{{http_code}}>" -H "Authorization: Bearer $GITHUB_TOKEN" https://{API}'
    library = "from factorywager.blocking import Secrets; Secrets().get('shop', 'github-token')"
    helper = "printf 'protocol=https\\nhost=example.test\\n' | python -m factorywager helper git get"
    script = f'{curl}/user; {curl}/denied; {curl}/user; python -c "{library}"; {helper}'  # a denial makes it read again
    tests = str(Path(__file__).parents[2])
    done = answer_once(brokered, "-m", "harness.brokered", *brokered.words("sh", "-c", script), PYTHONPATH=tests)
    assert "<200><403><200>" in done.screen
    assert "LockedError" in done.screen
    assert not any(each in done.screen for each in (TOKEN, STRIPE, "fw-protected"))


@pytest.mark.long
def test_mcp_runs_commands_without_protected_secrets(brokered: BrokerProject) -> None:
    with pytest.MonkeyPatch.context() as patch:
        patch.chdir(brokered.directory)
        project = AgentProject(Output(), parse_options(Options, ["--store", "vault"], "fw agent mcp"))
        now = project.take_snapshot()
        listed = AgentTools(project, Mock()).list_secrets()["result"]
    assert [each["name"] for each in listed if each.get("protected")] == ["GITHUB_TOKEN"]
    assert now.stored["GITHUB_TOKEN"] is True
    with pytest.raises(ArgumentValueError, match="GITHUB_TOKEN is protected"):
        now.check_sendable("GITHUB_TOKEN")
    _, *words = project.build_run_argv(now, ["sh", "-c", 'echo "<${GITHUB_TOKEN-unset}>"'])
    assert "<unset>" in run_unasked(brokered, *words).screen


def test_library_prompts_once_without_blocking_the_event_loop(shop: CommandLine) -> None:
    program = """\
import asyncio, os, factorywager, factorywager.blocking
async def main():
    reading = asyncio.gather(*(factorywager.secrets.get("shop", name) for name in ("stripe-key", "signing-key")))
    while not reading.done():
        await asyncio.wait([reading], timeout=0.01)
        if os.path.exists("asked"):
            os.remove("asked")
            print("the loop runs", flush=True)
    print(*await reading)
asyncio.run(main())
print("again", factorywager.blocking.resolve("STRIPE_KEY"))
"""
    terminal = start(shop, "-c", program)
    terminal.expect("Passphrase")
    (shop.directory / "asked").touch()
    terminal.expect("the loop runs")
    terminal.type(f"{PASSPHRASE}\n")
    assert terminal.end() == 0
    assert f"{STRIPE} {SIGNING}\nagain {STRIPE}" in terminal.screen
    assert terminal.screen.count("Passphrase") == 1


@pytest.mark.long
def test_app_started_by_run_is_not_asked_again(shop: CommandLine) -> None:
    program = "import factorywager as f, factorywager.blocking as b; f.load(); f.load(override=True); "
    done = answer_once(shop, *FW, "run", "--", sys.executable, "-c", f"{program}print(b.resolve('SIGNING_KEY'))")
    assert done.status == 0, done.screen
    assert SIGNING in done.screen, done.screen


@pytest.mark.parametrize(
    "call",
    [
        "Secrets().get('shop', 'stripe-key')",
        "Secrets(cache=60).get_many('shop')['stripe-key']",
        "Secrets().get_or_create('shop', 'stripe-key', lambda: 'new')",
        "Secrets().lease('shop', 'stripe-key').__enter__()",
        "HybridConfig(service='shop').resolve('stripe-key', 'STRIPE_KEY')",
        "resolve('SIGNING_KEY')",
        "resolve('STRIPE_KEY')",
        "factorywager.load()",
    ],
)
def test_library_raises_locked_error_if_it_may_not_prompt(shop: CommandLine, call: str) -> None:
    program = f"import factorywager; from factorywager.blocking import *; print({call})"
    done = run_unasked(shop, "-c", program, FACTORYWAGER_INTERACTIVE="0", STRIPE_KEY="from-the-shell")
    assert "LockedError" in done.screen


def test_python_keyring_backend_prompts(shop: CommandLine) -> None:
    require_package("keyring")
    program = "import keyring; print(keyring.get_password('shop', 'stripe-key'))"
    done = answer_once(shop, "-c", program, PYTHON_KEYRING_BACKEND="factorywager.contrib.keyring.Keyring")
    assert STRIPE in done.screen


@pytest.mark.long
def test_ui_marks_the_secret_and_prompts_to_show_it(command: CommandLine) -> None:
    store_protected("com.factorywager.cli", "stripe-key", STRIPE)
    terminal = start(command, *FW, "ui", TERM="xterm")
    terminal.expect("protected  ")
    terminal.type("v")
    answer(terminal)
    terminal.expect(STRIPE)
    terminal.expect("Press Enter to return")
    terminal.type("\n")
    terminal.expect("Done.")
    terminal.type("q")
    assert terminal.end() == 0


@pytest.mark.long
def test_ui_hides_a_protected_value_without_a_key_press(command: CommandLine) -> None:
    store_protected("com.factorywager.cli", "stripe-key", STRIPE)
    program = (
        "import runpy, factorywager.addons.ui.value as v; v.REVEAL_SECONDS = 0; "
        "runpy.run_module('factorywager', None, '__main__')"
    )
    terminal = start(command, "-c", program, "ui", TERM="xterm")
    terminal.expect("protected  ")
    terminal.type("v")
    answer(terminal)
    terminal.expect(STRIPE)
    terminal.expect("Done.")
    terminal.type("q")
    assert terminal.end() == 0


@pytest.mark.long
def test_one_prompt_names_the_secrets_of_all_apps(command: CommandLine) -> None:
    apps = {"web": ("WEB_TOKEN", STRIPE), "api": ("API_TOKEN", SIGNING)}
    files = {"package.json": '{"workspaces": ["apps/*"]}'}
    for app, (name, value) in apps.items():
        files[f"apps/{app}/package.json"] = '{"dependencies": {"next": "15.0.0"}}'
        files[f"apps/{app}/.env"] = f"{name}={value}\n"
    Project(command, files, ())
    command.fw("import apps/web/.env apps/api/.env --all")
    for each in command.fw("list --all --show --json").json():
        store_protected(each["service"], each["name"], each["value"])
    done = answer_once(command, *FW, "run", "--", "env")
    assert all(each in done.prompt for each in ("web-token", "api-token")), done.prompt
    assert all(each in done.screen for each in (STRIPE, SIGNING))


@pytest.mark.long
def test_imported_app_started_by_run_loads_without_a_prompt(command: CommandLine) -> None:
    Project(command, {"requirements.txt": "python-dotenv\n", ".env": f"API_TOKEN={STRIPE}\n"}, ())
    command.fw("import --all")
    store_protected(command.fw("list --json").json()[0]["service"], "api-token", STRIPE)
    program = "import os, factorywager; factorywager.load(); print(os.environ['API_TOKEN'])"
    assert STRIPE in answer_once(command, *FW, "run", "--", sys.executable, "-c", program).screen


def test_nested_run_reuses_a_protected_value_until_it_changes(shop: CommandLine) -> None:
    done = answer_once(shop, *FW, "run", "--", "sh", "-c", "env -0 > environment")
    assert done.status == 0, done.screen
    inner = dict(each.split("=", 1) for each in (shop.directory / "environment").read_text().split("\0") if each)
    nested = shop.fw("run -- printenv STRIPE_KEY", env=inner)
    assert (nested.text, nested.err) == (f"{STRIPE}\n", "")
    store_protected("shop", "stripe-key", OTHER)
    assert shop.fw("run -- printenv STRIPE_KEY", env=inner, status=LockedError.exit_status).out == b""
