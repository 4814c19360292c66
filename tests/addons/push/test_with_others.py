"""`fw push` beside the other features. tests/rules has it with teams, monorepos, hooks and forwarding."""

import shutil
from contextlib import closing

import pytest

from factorywager.formats.age.keys import PrivateKey
from factorywager.model.home import default_vault_directory
from factorywager.stores.vault.store import VaultStore
from harness.protection import PASSPHRASE, create_key

from .project import LIVE, MAIL, NEW, PRODUCTION, VERCEL

pytestmark = pytest.mark.external


def test_push_in_a_second_worktree_reuses_the_recorded_target_and_its_subfolder(shop):
    (shop.root / "worker").mkdir()
    (shop.root / "worker/wrangler.toml").write_text('name = "shop"\n')
    for line in ("init -q", "add .", "commit -qm A", "worktree add ../other"):
        shop.git(line)
    shop.directory = shop.root / "worker"
    shop.fw("push cloudflare --profile production --yes")
    shop.directory = shop.root.parent / "other"
    assert "Cloudflare Worker shop (profile production, in worker) is up to date" in shop.fw("push --check").output
    assert shop.calls[-1]["cwd"] == str(shop.root.parent / "other/worker")


@pytest.mark.parametrize("line", ["rotate MAIL_PASSWORD --driver generated", "set MAIL_PASSWORD"])
def test_set_rotate_and_status_warn_that_a_host_still_has_the_old_value(pushed, line):
    warning, calls = (
        "Vercel project shop, production (profile production) still has the old value of MAIL_PASSWORD",
        pushed.calls,
    )
    assert "Vercel" not in pushed.fw("set STRIPE_SECRET_KEY", stdin=NEW).output
    assert warning in pushed.fw(f"{line} --profile production", stdin=NEW).output
    assert warning in pushed.fw("status").output
    pushed.directory = pushed.root.parent
    assert warning in pushed.fw("rotate --leaked --all", status=22).output
    assert pushed.calls == calls
    pushed.directory = pushed.root
    pushed.fw("push --yes")
    assert "Vercel" not in pushed.fw("status").output


def test_import_suggests_fw_push(empty):
    said = empty.import_files().unwrapped
    assert "Deploy with `fw push`. Do not upload .env.production." in said
    assert "use fw push instead, as fw help push explains." in (empty.root / ".env.production").read_text()


def test_export_for_production_includes_the_non_secret_settings_of_its_dotenv_file(shop):
    assert "REGION=" in shop.fw("export --secrets --format dotenv --profile production").output


def test_the_leak_checklist_reports_a_project_that_is_gone(pushed):
    pushed.directory = pushed.root.parent
    shutil.rmtree(pushed.root)
    done = pushed.fw("rotate --leaked --all", status=22)
    assert "Vercel project shop, production (profile production) may have old values" in done.output


def test_push_check_passes_after_the_pushed_version_of_a_secret_is_restored(pushed):
    pushed.fw("set MAIL_PASSWORD --profile production", stdin=NEW)
    assert "old value" not in pushed.fw("restore MAIL_PASSWORD 1 --profile production").output
    pushed.fw("push --check")


def test_push_after_restoring_an_old_backup_keeps_the_newer_value_on_the_host(pushed, tmp_path):
    key, backup = tmp_path / "key", tmp_path / "backup.age"
    key.write_text(str(private := PrivateKey(bytes(range(32)))))
    pushed.fw(f"vault backup {backup} --to {private.public}")
    pushed.fw("set MAIL_PASSWORD --profile production", stdin=NEW)
    pushed.fw("push --yes")
    pushed.env["FACTORYWAGER_HOME"] = str(tmp_path / "new laptop")
    pushed.fw(f"vault restore {backup} --key {key}")
    assert pushed.plan(VERCEL, status=22)["MAIL_PASSWORD"] == "exists"
    assert pushed.values["MAIL_PASSWORD"] == NEW


def test_push_asks_for_the_passphrase_only_if_it_must_send_a_protected_value(shop, tmp_path):
    prompts, pinentry = tmp_path / "prompts", shop.bin / "pinentry"
    answer = f'case $line in GETPIN) echo >> {prompts}; echo "D {PASSPHRASE}";; esac'
    pinentry.write_text(f"#!/bin/sh\necho OK\nwhile read -r line; do {answer}; echo OK; done\n")
    pinentry.chmod(0o755)
    with closing(VaultStore(default_vault_directory())) as store:
        create_key(store, str(pinentry))
    shop.env["DISPLAY"] = ":made-up"
    shop.fw("protect MAIL_PASSWORD STRIPE_SECRET_KEY --profile production")
    prompts.write_text("")
    assert "protected" in shop.fw(f"push {VERCEL} --no-input", status=5).output
    assert shop.values == {}
    shop.fw(f"push {VERCEL}")
    assert (shop.values, prompts.read_text()) == (PRODUCTION, "\n")
    assert "is up to date" in shop.fw("push --check").output + shop.fw("push --yes").output
    assert "Vercel" not in shop.fw("status").output
    assert prompts.read_text() == "\n"
    assert "still has the old value" in shop.fw("set MAIL_PASSWORD --profile production", stdin=NEW).output
    shop.fw("push --yes")
    assert shop.values == PRODUCTION | {"MAIL_PASSWORD": NEW}


def test_push_sends_only_the_selected_profiles_values_from_the_team_file(shop, tmp_path):
    """A member who has no values of their own pushes the team's."""
    for line in ("team init ada", "allow"):
        shop.fw(line)
    for name, profile in (
        ("STRIPE_SECRET_KEY", "production"),
        ("STRIPE_SECRET_KEY", "default"),
        ("SESSION_SECRET", "default"),
    ):
        shop.fw(f"copy {name} --profile {profile} --to-store team")
        shop.fw(f"delete {name} --profile {profile} --store vault")
    assert shop.plan(VERCEL) == {"STRIPE_SECRET_KEY": "add", "MAIL_PASSWORD": "add", "SESSION_SECRET": "inherited"}
    assert shop.values["STRIPE_SECRET_KEY"] == LIVE
    shop.fw("set STRIPE_SECRET_KEY --profile production --store team", stdin=NEW)
    assert "still has the old value of STRIPE_SECRET_KEY" in shop.fw("status").output
    shop.fw("push --yes")
    assert shop.values == {"STRIPE_SECRET_KEY": NEW, "MAIL_PASSWORD": MAIL}


def test_only_the_first_push_lists_the_settings_that_are_not_pushed(shop):
    with (shop.root / ".env.production").open("a") as file:
        file.write("A=1\nB=2\nC=3\nD=4\nE=5\n")
    said = shop.fw("push vercel --profile production --yes").unwrapped
    assert "Settings are not pushed, so set these on the host: REGION, A, B, C, D, E." in said
    assert "Settings" not in shop.fw("push --yes --only SESSION_SECRET").output


def test_import_undo_does_not_suggest_a_push(shop):
    shop.fw("push vercel --profile production --yes")
    with (shop.root / "factorywager.toml").open("a") as file:
        file.write("# changed, so the undo keeps it\n")
    assert "fw push" not in shop.fw("import --undo --all").output
