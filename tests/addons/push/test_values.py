"""Every variable that holds a secret has a row, with the value that the app would get and nothing from the shell."""

import json
import re
import shlex
import subprocess
import sys
from contextlib import closing

import pytest

from factorywager.model.home import default_vault_directory
from factorywager.stores.vault.store import VaultStore
from harness.loaders import MODULES, find_node
from harness.protection import PASSPHRASE, create_key
from rules.differential.apps import APPS

from .project import LIVE, MAIL, NEW, SESSION, TEST, VERCEL

pytestmark = [pytest.mark.external, pytest.mark.long]

URL = "DATABASE_URL=postgres://app:${DB_PASSWORD}@${DB_HOST}/shop\n"
DEVELOPMENT = f"DB_HOST=localhost\nDB_PASSWORD={SESSION}\n"
PRODUCTION = f"DB_HOST=db.example\nDB_PASSWORD={MAIL}\n"
SENT = {"DB_PASSWORD": MAIL, "DATABASE_URL": f"postgres://app:{MAIL}@db.example/shop"}
COMPOSED = """
    [secrets.PASSWORD]
    [secrets.DB_HOST]
    secret = false
    {}
    [secrets.URL]
    compose = "postgres://app:${{PASSWORD}}@${{DB_HOST}}"
    [profiles.production]
    inherits = ["default"]
"""

_PYTHON = APPS["python-modes"].files
_NEXT = {
    "package.json": '{"dependencies": {"next": "15"}}',
    "app.js": 'require("@next/env").loadEnvConfig(".");\nconsole.log(JSON.stringify(process.env));\n',
}


def _write_files(folder, files):
    for name, text in files.items():
        (folder / name).write_text(text)


def _import(shop, development, production, files=_PYTHON):
    files = {**files, ".env": development, ".env.production": production}
    _write_files(shop.root, files)
    shop.fw(f"import {' '.join(name for name in files if name.startswith('.env') and 'example' not in name)}")


def _append(shop, file, line):
    (shop.root / file).write_text(f"{(shop.root / file).read_text()}\n{line}\n")


def _start_plaintext(folder, files):
    """Return what the real loader gives the app in production, from plaintext files."""
    folder.mkdir(exist_ok=True)
    _write_files(folder, files)
    command = [sys.executable, "app.py"] if "app.py" in files else [find_node(), "app.js"]
    env = {"APP_ENV": "production", "NODE_ENV": "production", "NODE_PATH": str(MODULES)}
    return json.loads(subprocess.run(command, cwd=folder, env=env, capture_output=True, check=True).stdout)


def _follow_advice(shop, name, stdin=""):
    """Run the first command in a secret's row."""
    row = re.search(rf"(?m)^{name} .*", shop.fw(f"push {VERCEL}", status=22).output)[0]
    shop.fw("", *shlex.split(re.search("`fw ([^`]+)`", row)[1]), stdin=stdin)


@pytest.mark.parametrize(
    ("app", "development", "production", "built"),
    [
        (_PYTHON, DEVELOPMENT, PRODUCTION + URL, ["DATABASE_URL"]),
        (_PYTHON, DEVELOPMENT + URL, PRODUCTION, ["DATABASE_URL"]),
        (_NEXT, DEVELOPMENT + URL, PRODUCTION, ["DATABASE_URL"]),
        (_PYTHON, f"{DEVELOPMENT}DATABASE_URL=postgres://app:{TEST}@localhost\n", PRODUCTION + URL, ["DATABASE_URL"]),
        (
            _PYTHON,
            DEVELOPMENT,
            PRODUCTION + "LOGIN='app:${DB_PASSWORD}'\nTARGET=\"${LOGIN} on ${DB_HOST} ${DB_PORT:-3306}\"\n",
            ["LOGIN", "TARGET"],
        ),
        (_NEXT, DEVELOPMENT, PRODUCTION + "DSN=mysql://app:$DB_PASSWORD@$DB_HOST\n", ["DSN"]),
    ],
)
def test_host_gets_the_same_values_as_the_app_with_plaintext_dotenv_files(
    empty, tmp_path, app, development, production, built
):
    def expect(password):
        files = {**app, ".env": development, ".env.production": production.replace(MAIL, password)}
        plaintext = _start_plaintext(tmp_path / "plain", files)
        return {name: plaintext[name] for name in ("DB_PASSWORD", *built)}

    _import(empty, development, production, app)
    empty.fw(f"push {VERCEL}")
    assert empty.values == expect(MAIL)
    assert "is up to date." in empty.fw("push --check").output
    warning = f"still has the old value of {', '.join(empty.values)}"
    assert warning in empty.fw("set DB_PASSWORD --profile production", stdin=NEW).output
    assert warning in empty.fw("status").output
    assert set(empty.plan("--check", status=20).values()) == {"update"}
    assert empty.plan(f"--yes --only {built[0]}") == {built[0]: "update"}
    empty.fw("push --yes")
    assert empty.values == expect(NEW)


def test_a_dollar_in_a_password_is_not_expanded_again(empty):
    _import(empty, DEVELOPMENT, PRODUCTION + URL.replace("${DB_PASSWORD}", "$DB_PASSWORD"), _NEXT)
    empty.fw("set DB_PASSWORD --profile production", stdin="new$word-4f7d2b9c")
    empty.fw(f"push {VERCEL}")
    assert empty.values["DATABASE_URL"] == "postgres://app:new$word-4f7d2b9c@db.example/shop"


def test_push_sends_a_dotenv_lines_value_even_if_another_profile_stores_that_variable(empty):
    staging = {".env.staging": f"DATABASE_URL=postgres://app:{TEST}@staging.example/shop\n"}
    _import(empty, DEVELOPMENT + URL, PRODUCTION, _PYTHON | staging)
    assert "add: built from the inherited dotenv line" in empty.fw(f"push {VERCEL}").output
    assert empty.values == SENT
    empty.fw("set DATABASE_URL --profile production", stdin=NEW)
    empty.fw("delete DB_PASSWORD --profile production")
    empty.fw("push --yes --prune")
    assert empty.values == {"DATABASE_URL": NEW}


def test_protected_secret_in_a_composed_value_is_unlocked_by_push_but_not_by_push_check(empty, tmp_path):
    prompts = tmp_path / "prompts"
    pinentry = empty.bin / "pinentry"
    answer = f'case $line in GETPIN) echo >> {prompts}; echo "D {PASSPHRASE}";; esac'
    pinentry.write_text(f"#!/bin/sh\necho OK\nwhile read -r line; do {answer}; echo OK; done\n")
    pinentry.chmod(0o755)
    _import(empty, DEVELOPMENT, PRODUCTION + URL.replace("PASSWORD}", "PASSWORD:-none}"))
    with closing(VaultStore(default_vault_directory())) as store:
        create_key(store, str(pinentry))
    empty.env["DISPLAY"] = ":made-up"
    empty.fw("protect DB_PASSWORD --profile production")
    prompts.write_text("")
    empty.fw(f"push {VERCEL} --only DATABASE_URL")
    assert "is up to date for DATABASE_URL; other secrets were not compared" in empty.fw("push --check").output
    assert (empty.values, prompts.read_text()) == ({"DATABASE_URL": SENT["DATABASE_URL"]}, "\n")
    assert "old value of DATABASE_URL" in empty.fw("set DB_PASSWORD --profile production", stdin=NEW).output


def test_shell_variables_change_neither_the_pushed_values_nor_the_result_of_push_check(empty):
    shell = {"DB_HOST": "127.0.0.1", "DB_PASSWORD": NEW, "DATABASE_URL": "sqlite://"}
    _import(empty, DEVELOPMENT + URL, PRODUCTION)
    empty.fw(f"push {VERCEL}", env=shell)
    assert empty.values == SENT
    assert empty.fw("push --check", env=shell).output == empty.fw("push --check").output
    assert "is up to date" in empty.fw("run --", sys.executable, "-m", "factorywager", "push", "--check").output
    assert "Vercel" not in empty.fw("status", env=shell).output
    empty.fw("set DB_PASSWORD --profile production", stdin=LIVE)
    assert empty.plan("--check", env=SENT, status=20) == dict.fromkeys(SENT, "update")
    assert "ignores DB_PASSWORD in your shell" in empty.fw("push --yes --only DB_PASSWORD", env=shell).output
    assert empty.values["DB_PASSWORD"] == LIVE


def test_push_builds_a_composed_value_from_the_manifests_default_and_ignores_the_shell(empty):
    empty.write_manifest(COMPOSED.format('default = "db.example"'))
    empty.fw("set PASSWORD --profile production", stdin=MAIL)
    assert "built from the inherited DB_HOST" in empty.fw(f"push {VERCEL}", env={"DB_HOST": "127.0.0.1"}).output
    assert empty.values["URL"] == f"postgres://app:{MAIL}@db.example"


def test_value_that_uses_a_shell_variable_requires_the_only_option(empty):
    shell = {"DB_HOST": "db.example"}
    empty.write_manifest(COMPOSED.format(""))
    empty.fw("set PASSWORD --profile production", stdin=MAIL)
    assert empty.plan(VERCEL, status=22)["URL"] == "missing"
    assert empty.plan(VERCEL, env=shell, status=22)["URL"] == "environment"
    empty.fw("push --yes --only URL", env=shell | {"PASSWORD": NEW})
    assert empty.values["URL"] == f"postgres://app:{MAIL}@db.example"


def test_shell_value_selected_with_only_replaces_an_inherited_one(empty):
    manifest = '[secrets.KEY]\nchain = ["env", "store"]\n[secrets.OWN]\nchain = ["env", "store"]\n'
    empty.write_manifest(f'{manifest}[profiles.production]\ninherits = ["default"]\n', KEY=SESSION)
    empty.fw("set OWN --profile production", stdin=MAIL)
    assert empty.plan(VERCEL, env={"KEY": NEW, "OWN": NEW}) == {"KEY": "inherited", "OWN": "add"}
    empty.fw("push --yes --only KEY", env={"KEY": NEW})
    empty.fw("push --yes --prune")
    assert empty.values == {"KEY": NEW, "OWN": MAIL}
    assert "Vercel" not in empty.fw("status", env={"OWN": NEW}).output
    assert empty.plan("--check", env={"KEY": LIVE}, status=20) == {"KEY": "environment", "OWN": "unchanged"}


def test_push_succeeds_and_skips_secrets_that_only_development_or_staging_has(empty):
    files = {
        ".env.staging": f"STRIPE_SECRET_KEY={NEW}\nSTAGING_PASSWORD={MAIL}\n",
        ".env.example": "STRIPE_SECRET_KEY=\nDB_PASSWORD=\nSENTRY_AUTH_TOKEN=\nSMTP_PASSWORD=\n",
    }
    development = f"{DEVELOPMENT}{URL}STRIPE_SECRET_KEY={TEST}\nSMTP_PASSWORD=\n"
    _import(empty, development, f"STRIPE_SECRET_KEY={LIVE}\nSENTRY_AUTH_TOKEN=\n", _NEXT | files)
    _append(empty, ".env", f"DEBUG_PASSWORD={MAIL}x")
    assert empty.plan(VERCEL) == {
        "STAGING_PASSWORD": "missing",
        "STRIPE_SECRET_KEY": "add",
        "DB_PASSWORD": "inherited",
        "DATABASE_URL": "inherited",
        "DEBUG_PASSWORD": "dotenv",
    }
    empty.fw("delete DB_PASSWORD")
    assert empty.plan("--check")["DATABASE_URL"] == "missing"


def test_suggested_commands_fix_the_profiles_skipped_secrets(pushed):
    _append(pushed, ".env.production", f"PAY_SECRET={NEW}\nPAY_URL=https://app:${{PAY_SECRET}}@pay.example")
    assert pushed.plan("--check", status=20)["PAY_URL"] == "dotenv"
    _follow_advice(pushed, "PAY_SECRET")
    _append(pushed, ".env.production", "BOTH=${PAY_SECRET}:${SESSION_SECRET}")
    assert pushed.plan("--yes", status=22)["BOTH"] == "inherited"
    assert pushed.values["PAY_URL"] == f"https://app:{NEW}@pay.example"
    pushed.fw("push --yes --only BOTH")
    pushed.fw("delete MAIL_PASSWORD --profile production")
    pushed.fw("push --yes --prune")
    assert "fw delete MAIL_PASSWORD --undeclare --profile production" in pushed.fw("push --check", status=20).output
    pushed.fw("delete MAIL_PASSWORD --undeclare --profile production")
    pushed.fw("push --check")


@pytest.mark.parametrize(
    ("line", "reason"),
    [("DSN=${NOWHERE}:${MAIL_PASSWORD}", "missing"), ("DSN=${NOWHERE:-${MAIL_PASSWORD}}x\nNOWHERE=", "dotenv")],
)
def test_unresolvable_dotenv_line_is_neither_sent_nor_pruned(shop, line, reason):
    _append(shop, ".env.production", "DSN=app:${MAIL_PASSWORD}")
    shop.fw(f"push {VERCEL}")
    _append(shop, ".env.production", line)
    assert shop.plan("--yes --prune --force", status=22)["DSN"] == reason
    assert shop.values["DSN"] == f"app:{MAIL}"


def test_plan_lists_an_undeclared_secret_referenced_in_a_dotenv_file(pushed):
    _append(pushed, ".env.production", "# PAY_SECRET=fw://local.shop/production/pay-secret")
    assert pushed.plan("--check")["PAY_SECRET"] == "dotenv"


def test_push_fails_on_a_name_that_github_reserves_until_a_scope_excludes_it(empty):
    _import(empty, DEVELOPMENT, f"{PRODUCTION}{URL}GITHUB_CLIENT_SECRET={LIVE}\nAUTH=id:${{GITHUB_CLIENT_SECRET}}\n")
    line = "push github --profile production --yes"
    assert "leave it out with --scope" in empty.fw(f"{line} --dry-run", status=22).output
    _append(empty, "factorywager.toml", '[scopes]\nactions = ["DB_PASSWORD"]')
    empty.fw(f"{line} --scope actions")
    assert empty.values == SENT


def test_push_does_not_send_a_dotenv_line_that_references_a_deliver_never_secret(empty):
    _import(empty, DEVELOPMENT, PRODUCTION + URL)
    manifest = empty.root / "factorywager.toml"
    manifest.write_text(manifest.read_text().replace("DB_PASSWORD = {}", 'DB_PASSWORD = { deliver = "never" }'))
    assert empty.plan(VERCEL) == dict.fromkeys(SENT, "withheld")
    assert "cannot be pushed" in empty.fw(f"push {VERCEL} --only DATABASE_URL", status=2).output
    assert empty.values == {}


def test_hosts_token_is_pushed_only_with_the_only_option(empty):
    _import(empty, DEVELOPMENT, f"DB_PASSWORD={MAIL}\nVERCEL_TOKEN={LIVE}\n")
    assert empty.plan(VERCEL) == {"DB_PASSWORD": "add", "VERCEL_TOKEN": "token"}
    assert "Using the project's VERCEL_TOKEN to log in" in empty.fw("push --yes --only VERCEL_TOKEN").output
    assert "old value of VERCEL_TOKEN" in empty.fw("set VERCEL_TOKEN --profile production", stdin=NEW).output
    assert "Using" not in empty.fw("push --yes", env={"VERCEL_TOKEN": TEST}).output
    assert (empty.values["VERCEL_TOKEN"], empty.calls[-1]["token"]) == (NEW, TEST)
