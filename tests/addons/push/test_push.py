"""`fw push` against fake CLIs: the plan, the records and the failures. The real CLIs are in test_real_*.py."""

import json
import re
import signal
from contextlib import closing

import pytest

from factorywager.errors import DeadlineError
from factorywager.system.files.lock import FileLock

from .project import LIVE, MAIL, NEW, PRODUCTION, SESSION, VERCEL

pytestmark = pytest.mark.external


@pytest.mark.parametrize("host", ["github", "vercel", "cloudflare", "fly", "command -- deploy {name}"])
def test_only_the_profiles_own_secrets_are_sent_and_only_once(shop, host):
    first = shop.plan(f"--profile production --yes {host}")
    assert first == {"STRIPE_SECRET_KEY": "add", "MAIL_PASSWORD": "add", "SESSION_SECRET": "inherited"}
    assert shop.values == PRODUCTION
    assert "is up to date" in shop.fw("push --check").output
    shop.fw("set STRIPE_SECRET_KEY --profile production", stdin=NEW)
    assert shop.plan("--check", status=20)["STRIPE_SECRET_KEY"] == "update"
    assert shop.plan("--yes") == first | {"STRIPE_SECRET_KEY": "update", "MAIL_PASSWORD": "unchanged"}
    assert shop.values == PRODUCTION | {"STRIPE_SECRET_KEY": NEW}
    written = json.dumps(shop.calls) + shop.record.read_text()
    assert [value for value in (LIVE, MAIL, NEW) if value in written] == []


def test_push_sends_nothing_without_confirmation(shop):
    assert "add --yes" in shop.fw("push vercel --profile production", status=2).output
    assert "Would make 2 changes" in shop.fw(f"push {VERCEL} --dry-run").output
    assert "--profile production" in shop.fw("push cloudflare --yes", status=2).output
    assert shop.values == {}
    assert "has not been pushed" in shop.fw("push --check", status=3).output


def test_push_overwrites_a_value_that_was_set_directly_on_the_host_only_with_force(shop):
    shop.set_on_host("STRIPE_SECRET_KEY", "theirs")
    shop.set_on_host("OTHER", "theirs")
    assert shop.plan(VERCEL, status=22)["STRIPE_SECRET_KEY"] == "exists"
    shop.set_on_host("MAIL_PASSWORD", "theirs")
    assert shop.plan("--yes --prune", status=22)["MAIL_PASSWORD"] == "changed"
    assert set(shop.values.values()) == {"theirs"}
    shop.fw("push --yes --force --prune")
    assert shop.values == PRODUCTION | {"OTHER": "theirs"}


def test_push_does_not_replace_a_deleted_production_secret_with_the_development_value(pushed):
    assert "still has STRIPE_SECRET_KEY" in pushed.fw("delete STRIPE_SECRET_KEY --profile production").output
    assert pushed.plan("--yes --force", status=22)["STRIPE_SECRET_KEY"] == "removed"
    assert pushed.values == PRODUCTION
    assert pushed.plan("--yes --prune")["STRIPE_SECRET_KEY"] == "delete"
    assert pushed.values == {"MAIL_PASSWORD": MAIL}
    pushed.fw("push --check")


def test_a_renamed_secret_is_added_and_its_old_name_pruned(empty):
    empty.write_manifest("[secrets.OLD_KEY]\n", OLD_KEY=MAIL)
    empty.fw("push github --profile default --yes")
    empty.write_manifest('[secrets.NEW_KEY]\nname = "old-key"\n')
    assert empty.plan("--yes", status=22) == {"NEW_KEY": "add", "OLD_KEY": "removed"}
    empty.set_on_host("OLD_KEY", "theirs")
    assert empty.plan("--yes --prune", status=22)["OLD_KEY"] == "changed"
    empty.fw("push --yes --prune --force")
    assert empty.values == {"NEW_KEY": MAIL}


def test_inherited_value_is_pushed_only_with_the_only_option(pushed):
    pushed.fw(f"push {VERCEL} --only SESSION_SECRET")
    assert pushed.plan("--check")["SESSION_SECRET"] == "unchanged"
    assert "old value of SESSION_SECRET" in pushed.fw("set SESSION_SECRET", stdin="another-development-value").output
    assert pushed.plan("--yes --force --prune", status=22)["SESSION_SECRET"] == "inherited"
    assert pushed.values["SESSION_SECRET"] == SESSION
    pushed.fw("push --check", status=20)
    pushed.fw("push --forget --only SESSION_SECRET")
    pushed.fw("push --check")


def test_later_push_reuses_the_only_option_and_cli_arguments_of_the_first_push(shop):
    shop.fw("push github --profile production --only MAIL_PASSWORD --yes -- --repo acme/shop")
    assert shop.plan("--yes") == {"MAIL_PASSWORD": "unchanged"}
    assert {call["argv"][-1] for call in shop.calls if "secret" in call["argv"]} == {"github.com/acme/shop"}


def test_forget_does_not_contact_or_change_the_host(pushed):
    calls = pushed.calls
    pushed.fw("push --forget", status=2)
    assert "Would forget" in pushed.fw("push vercel --forget --dry-run").output
    assert "Forgot Vercel project shop, production (profile production)" in pushed.fw("push vercel --forget").output
    pushed.fw("push --check", status=3)
    assert (pushed.values, pushed.calls) == (PRODUCTION, calls)


def test_values_from_outside_the_profile_are_skipped(empty):
    manifest = """
        [sources.shared]
        kind = "file"
        path = "shared.env"
        [secrets.PASSWORD]
        [secrets.OWN]
        [secrets.URL]
        compose = "postgres://app:${PASSWORD}@db"
        [secrets.OWN_URL]
        compose = "postgres://app:${OWN}@db"
        [secrets.FROM_SHELL]
        [secrets.FROM_FILE]
        chain = ["shared"]
        [secrets.UNSET]
        [secrets.OPTIONAL]
        required = false
        [secrets.PORT]
        secret = false
        default = "80"
        [profiles.production]
        inherits = ["default"]
    """
    empty.write_manifest(manifest, PASSWORD=SESSION)
    (empty.root / "shared.env").write_text("FROM_FILE=example-value\n")
    empty.fw("set OWN --profile production", stdin=MAIL)
    assert empty.plan(VERCEL, env={"FROM_SHELL": "example"}) == {
        **dict.fromkeys(("PASSWORD", "URL", "FROM_FILE"), "inherited"),
        **dict.fromkeys(("OWN", "OWN_URL"), "add"),
        "FROM_SHELL": "environment",
        **dict.fromkeys(("UNSET", "OPTIONAL"), "missing"),
    }
    assert "cannot be pushed" in empty.fw(f"push {VERCEL} --only PORT", status=2).output
    assert "old value of OWN, OWN_URL" in empty.fw("set OWN --profile production", stdin=NEW).output


def test_push_skips_a_leased_secret_without_requesting_the_lease(empty):
    empty.write_manifest('[sources.temp]\nkind = "lease"\ncommand = ["false"]\n[secrets.TOKEN]\nchain = ["temp"]\n')
    assert empty.plan("github --yes --only TOKEN", status=22) == {"TOKEN": "lease"}


def test_vercel_token_is_passed_to_the_vercel_cli_but_not_pushed_as_a_secret(empty):
    empty.write_manifest("[secrets.VERCEL_TOKEN]\n[secrets.KEY]\n", VERCEL_TOKEN=SESSION, KEY=MAIL)
    empty.fw("push vercel --profile default --yes", status=2)
    empty.fw("push vercel --profile default --environment development --yes")
    assert (empty.values, {call["token"] for call in empty.calls}) == ({"KEY": MAIL}, {SESSION})


def test_push_after_a_denied_write_sends_only_the_secret_that_failed(shop):
    shop.set_faults(MAIL_PASSWORD="deny")
    said = shop.fw(f"push {VERCEL}", status=17).output
    assert "denied:" in said
    assert "not confirmed on Vercel project shop, production (profile production): MAIL_PASSWORD" in said
    assert MAIL not in said
    shop.set_faults()
    assert shop.plan("--yes") == {
        "STRIPE_SECRET_KEY": "unchanged",
        "MAIL_PASSWORD": "add",
        "SESSION_SECRET": "inherited",
    }


@pytest.mark.parametrize("host", ["github", "vercel", "fly"])
def test_push_fails_if_the_hosts_cli_exits_0_but_the_secret_is_unchanged(shop, host):
    shop.fw(f"push {host} --profile production --yes")
    shop.fw("set MAIL_PASSWORD --profile production", stdin=NEW)
    shop.set_faults(MAIL_PASSWORD="ignore")
    assert "shows no change to MAIL_PASSWORD" in shop.fw("push --yes", status=17).output
    shop.fw("push --check", status=20)


@pytest.mark.parametrize(("name", "state"), [("SIGINT", "unchanged"), ("SIGTERM", "unchanged"), ("SIGKILL", "update")])
def test_a_killed_push_can_be_repeated(shop, name, state):
    shop.set_faults(MAIL_PASSWORD=name)
    number = getattr(signal, name)
    shop.shell(f"fw push {VERCEL}", status=(-number, 128 + number))
    shop.set_faults()
    assert shop.plan(VERCEL)["STRIPE_SECRET_KEY"] == state
    assert shop.values == PRODUCTION


@pytest.mark.parametrize("fault", ["late", "unlisted"])
@pytest.mark.parametrize(
    "host",
    [
        "cloudflare",
        "command -- deploy {name}",
        *(pytest.param(host, marks=pytest.mark.long) for host in ("github", "vercel", "fly")),
    ],
)
def test_push_resends_the_restored_old_value_after_an_unconfirmed_write_of_a_new_one(shop, host, fault):
    shop.fw(f"push --profile production --yes {host}")
    shop.fw("set MAIL_PASSWORD --profile production", stdin=NEW)
    shop.set_faults(MAIL_PASSWORD="late" if host.startswith("command") else fault)
    shop.fw("push --yes", status=17)
    assert shop.values["MAIL_PASSWORD"] == NEW
    shop.set_faults()
    assert "was not confirmed" in shop.fw("secret restore MAIL_PASSWORD --profile production").output
    shop.fw("push --check", status=20)
    shop.fw("push --yes")
    assert shop.values == PRODUCTION
    shop.fw("push --check")


def test_change_on_the_host_after_a_denied_write_is_not_overwritten(pushed):
    pushed.fw("set MAIL_PASSWORD --profile production", stdin=NEW)
    pushed.set_faults(MAIL_PASSWORD="deny")
    pushed.fw("push --yes", status=17)
    pushed.set_faults()
    pushed.set_on_host("MAIL_PASSWORD", "theirs")
    assert pushed.plan("--yes", status=22)["MAIL_PASSWORD"] == "changed"


def test_change_on_the_host_after_a_killed_push_is_not_overwritten(pushed):
    for name in PRODUCTION:
        pushed.fw(f"set {name} --profile production", stdin=NEW)
    pushed.set_faults(STRIPE_SECRET_KEY="SIGKILL")
    pushed.shell("fw push --yes", status=(-signal.SIGKILL, 128 + signal.SIGKILL))
    pushed.set_faults()
    pushed.set_on_host("MAIL_PASSWORD", "theirs")
    pushed.fw("push --yes", status=22)
    assert pushed.values == {"STRIPE_SECRET_KEY": NEW, "MAIL_PASSWORD": "theirs"}


@pytest.mark.parametrize("host", ["github", "vercel", "cloudflare", "fly"])
def test_an_old_cli_is_used_with_a_warning(shop, host):
    shop.set_faults(version="0.0.9")
    assert "or later" in shop.fw(f"push {host} --profile production --yes").output
    assert shop.values == PRODUCTION


def test_a_warning_is_passed_on_without_the_value(shop):
    shop.set_faults(MAIL_PASSWORD="warn")
    said = shop.fw("push command --profile production --yes -- deploy {name}").output
    assert "deploy: Warning: weak value" in said
    assert MAIL not in said


@pytest.mark.long
def test_push_to_a_custom_command_remembers_the_writes_made_before_it_was_killed(empty):
    names = [f"TOKEN_{letter}" for letter in "ABCDEFGHIJKL"]  # too many for a save after each
    (empty.root / ".env").write_text("".join(f"{name}={LIVE}\n" for name in names))
    empty.fw("import .env")
    empty.fw("push command --profile default --yes -- deploy {name}")
    empty.fw("set TOKEN_B", stdin=NEW)
    empty.set_faults(TOKEN_C="SIGKILL")
    empty.shell("fw push --yes --force", status=(-signal.SIGKILL, 128 + signal.SIGKILL))
    assert empty.values["TOKEN_B"] == NEW
    empty.set_faults()
    empty.fw("set TOKEN_B", stdin=LIVE)
    assert empty.plan("--yes")["TOKEN_A"] == "unchanged"
    assert empty.values == dict.fromkeys(names, LIVE)


def test_a_missing_cli_or_login_stops_before_any_write(shop):
    shop.set_faults(list="please log in")
    assert "please log in" in shop.fw(f"push {VERCEL}", status=17).output
    (shop.bin / "vercel").unlink()
    assert "install vercel" in shop.fw(f"push {VERCEL}", status=17).output
    assert shop.values == {}


def test_one_failing_target_does_not_stop_the_others(pushed):
    pushed.fw("push command --profile production --yes --only MAIL_PASSWORD -- deploy {name}")
    pushed.fw("set MAIL_PASSWORD --profile production", stdin=NEW)
    pushed.set_faults(list="please log in")
    assert "Vercel project shop, production (profile production) failed" in pushed.fw("push --yes", status=17).output
    assert pushed.values["MAIL_PASSWORD"] == NEW


@pytest.mark.parametrize(
    "line",
    [
        "vercel -- --token=abc",
        "vercel production",
        "command -- deploy",
        "github --environment x",
        "netlify",
        "--scope x",
    ],
)
def test_bad_arguments_start_no_cli(shop, line):
    shop.fw(f"push --profile production --yes {line}", status=2)
    assert shop.calls == []


def test_push_is_disabled_under_the_broker(shop):
    assert "disabled" in shop.fw(f"push {VERCEL}", env={"FACTORYWAGER_BROKER": "http://127.0.0.1:1"}, status=4).output
    assert shop.calls == []


def test_push_fails_on_a_damaged_or_newer_record_and_keeps_it(pushed):
    record = pushed.record
    assert record.stat().st_mode & 0o777 == 0o600
    for text, status in (('{"format": 2}', 10), ('{"format": 1, "targets": [{}]}', 14)):
        record.write_text(text)
        pushed.fw(f"push {VERCEL}", status=status)
        pushed.fw("set MAIL_PASSWORD --profile production", stdin=NEW)
        assert record.read_text() == text


@pytest.mark.parametrize("line", ["cloudflare", "vercel --environment production --only STRIPE_SECRET_KEY"])
def test_pushing_development_values_requires_an_explicit_profile(shop, line):
    assert "add --profile production" in shop.fw(f"push {line} --yes", status=2).output
    shop.write_manifest("[secrets.STRIPE_SECRET_KEY]\n")
    assert "--profile default" in shop.fw("push cloudflare --yes", status=2).output
    assert shop.calls == []


def test_push_times_out_on_a_hanging_host_cli_and_the_next_push_sends_only_the_rest(shop):
    shop.set_faults(MAIL_PASSWORD="hang")
    for seconds in (5, 20):  # on a busy machine, an earlier call can time out
        output = shop.fw(f"push {VERCEL} --timeout {seconds}", status=11).output
        if shop.has_hung:
            break
    assert shop.has_hung
    assert f"vercel did not exit within {seconds} s" in output
    shop.set_faults()
    plan = shop.plan("--yes")
    assert (plan["STRIPE_SECRET_KEY"], plan["MAIL_PASSWORD"], shop.values) == ("unchanged", "add", PRODUCTION)


def test_push_masks_a_secret_that_floods_the_host_clis_error_output(empty):
    empty.write_manifest("[secrets.KEY]\n", KEY="".join(f"{MAIL}{at}" for at in range(4000)))
    empty.set_faults(KEY="flood")
    assert MAIL not in empty.fw("push command --only KEY --yes -- deploy {name}", status=17).output


def test_push_check_fails_for_a_name_that_github_reserves(empty):
    empty.write_manifest("[secrets.GITHUB_KEY]\n[secrets.KEY]\n", GITHUB_KEY=SESSION, KEY=MAIL)
    assert empty.plan("github --profile default --yes", status=22) == {"GITHUB_KEY": "unsupported", "KEY": "add"}
    assert "GitHub reserves" in empty.fw("push --check", status=20).output


def test_fly_gets_no_value_that_it_would_trim(empty):
    key = "-----BEGIN KEY-----\nQUJD\n-----END KEY-----"
    empty.write_manifest("[secrets.PADDED]\n[secrets.PEM]\n", PADDED=f" {MAIL}", PEM=f"{key}\n\n")
    said = empty.fw("push fly --profile default --yes", status=22).output
    assert "skip: fly would strip" in said
    assert "add: fly drops the key's final newline" in said
    assert empty.values == {"PEM": key}


def test_target_is_remembered_for_a_profile_that_inherits_nothing(empty):
    empty.write_manifest("[secrets.KEY]\n[profiles.production]\n")
    empty.fw("set KEY --profile production", stdin=MAIL)
    empty.fw(f"push {VERCEL}")
    assert empty.plan("--check") == {"KEY": "unchanged"}
    assert "still has the old value" in empty.fw("set KEY --profile production", stdin=NEW).output


def test_push_recreates_a_secret_that_was_deleted_on_the_host_only_with_force(pushed):
    pushed.set_on_host("MAIL_PASSWORD", None)
    assert pushed.plan("--yes", status=22)["MAIL_PASSWORD"] == "changed"
    pushed.fw("push --yes --force")
    assert pushed.values == PRODUCTION


@pytest.mark.parametrize("line", [f"MAIL_PASSWORD={NEW}", "MAIL_PASSWORD=", r"# \g<0>"])
@pytest.mark.parametrize("env", [{}, {"MAIL_PASSWORD": SESSION}])
def test_push_keeps_the_hosts_secret_if_its_dotenv_line_was_edited_or_commented_out(pushed, line, env):
    file = pushed.root / ".env.production"
    file.write_text(re.sub("MAIL_PASSWORD=.*", line, file.read_text()))
    assert pushed.plan("--yes --prune --force", env=env, status=22)["MAIL_PASSWORD"] == "dotenv"
    assert pushed.values == PRODUCTION
    assert "--prune" not in pushed.fw("status").output


@pytest.mark.long
def test_push_prints_a_notice_while_waiting_for_another_push(pushed):
    with closing(FileLock(f"{pushed.record}.lock")) as other:
        assert other.try_acquire()
        output = pushed.fw("push --yes --timeout 2", status=DeadlineError.exit_status).output
    assert output.count("Waiting for another `fw push` or `fw rotate`") == 1
    assert "Waiting" not in pushed.fw("push --yes").output
