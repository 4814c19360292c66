"""What a push writes, what it asks first, and what it records of each write. The host is in memory."""

from contextlib import closing
from pathlib import Path

import pytest

from factorywager.addons.push import pushing, values
from factorywager.addons.push.commands import push as push_command
from factorywager.addons.push.journal import PushJournal
from factorywager.addons.push.plan import PushRequest
from factorywager.addons.push.sending import update_target
from factorywager.cli.project import current
from factorywager.cli.results import Result
from factorywager.errors import CanceledError, ConflictError, PlatformError, SecretReleasedError
from factorywager.records.pushes import UNKNOWN, PushedSecret, PushRecord, PushRecords, PushTarget
from factorywager.system.files.lock import FileLock

from .memory_host import DEVELOPMENT, MemoryHost, MemoryProject, answer

pytestmark = pytest.mark.external

FAILED = PlatformError.exit_status
ASKING = "push github --profile production"
PUSHED = {"KEY": "k", "MAIL": "m"}


@pytest.fixture
def shop(tmp_path, monkeypatch):
    shop = MemoryProject(tmp_path, monkeypatch)
    shop.declare("KEY = {}\nMAIL = {}")
    shop.store(key="k", mail="m")
    return shop


def list_entries(record, name):
    return sorted(ref.name for ref in record.entries[name] if ref.name.islower())


@pytest.mark.parametrize(("reply", "status"), [(None, 2), (False, CanceledError.exit_status), (True, 0)])
def test_a_push_without_yes_needs_the_users_consent(shop, reply, status):
    if reply is not None:
        shop.use_terminal(lambda: reply)
    assert "MAIL" in shop.fw(ASKING, status=status).text
    assert shop.host == (PUSHED if reply else {})


@pytest.mark.parametrize(
    ("stamps", "name", "status"),
    [("times", "KEY", ConflictError.exit_status), ("names", "KEY", ConflictError.exit_status), ("times", "MAIL", 0)],
)
def test_push_keeps_a_value_that_is_set_on_the_host_during_the_confirmation_prompt(shop, stamps, name, status):
    shop.set_stamps(stamps)
    shop.declare("KEY = {}\nMAIL = {}\nUPDATED = {}")
    shop.store(updated="u")
    shop.push("--only MAIL --only UPDATED")
    shop.store(updated="new")
    shop.use_terminal(lambda: not shop.host.update({name: "theirs"}))
    shop.fw(ASKING, status=status)
    assert shop.host[name] == "theirs"


@pytest.mark.parametrize(("option", "status"), [("--check", 20), ("--dry-run", 0)])
def test_a_check_or_a_dry_run_writes_nothing(shop, option, status):
    shop.push()
    shop.store(key="new")
    before = shop.records
    shop.push(option, status=status)
    assert (shop.host, shop.records) == (PUSHED, before)


@pytest.mark.parametrize(
    ("check", "expected"),
    [("find_name_problem", "delete"), ("find_value_problem", "delete"), ("find_change_problem", "unsupported")],
)
def test_change_that_the_host_does_not_support_is_skipped(shop, monkeypatch, check, expected):
    shop.push()
    shop.declare("KEY = {}\nADDED = {}")
    shop.store(key="new", added="a")
    monkeypatch.setattr(MemoryHost, check, lambda *_: "it would be changed")
    assert shop.push("--prune", status=22) == {"KEY": "unsupported", "ADDED": "unsupported", "MAIL": expected}
    assert shop.host.items() <= PUSHED.items()


def test_push_plan_notes_values_that_the_host_will_trim_and_warns_of_exposed_secrets(shop, monkeypatch):
    shop.push("--only KEY")
    shop.store(key="new")
    monkeypatch.setattr(MemoryHost, "describe_loss", lambda *_: "trimmed")
    monkeypatch.setattr(values, "find_exposed_variables", lambda _, variables: answer(list(variables)))
    shop.push()
    assert shop.details == dict.fromkeys(PUSHED, "trimmed")
    assert "KEY, MAIL" in shop.messages


def test_a_protected_value_is_unlocked_and_checked_for_an_update(shop):
    shop.push()
    shop.protect(key="new", mail="too long" * 200)
    assert shop.push(status=22) == {"KEY": "update", "MAIL": "unsupported"}
    assert shop.host == PUSHED | {"KEY": "new"}


@pytest.mark.parametrize("stamps", ["times", "digests"])
@pytest.mark.parametrize("action", ["add", "update", "delete"])
def test_a_write_that_the_host_ignores_fails_and_is_repeated(shop, stamps, action):
    shop.set_stamps(stamps)
    shop.push("--only MAIL" if action == "add" else "")
    shop.delete("key") if action == "delete" else shop.store(key="new")
    shop.faults["KEY"] = "ignore"
    shop.push("--prune" + " --force" * (stamps == "times"), status=FAILED)
    assert "not confirmed" in shop.messages
    shop.faults.clear()
    assert shop.push("--prune")["KEY"] == action
    assert ("KEY" in shop.records[0].secrets) == (action != "delete")


@pytest.mark.parametrize(
    ("stamps", "fault", "action"),
    [
        ("times", "late", "update"),
        ("times", "unlisted", "update"),
        ("times", "ignore", "update"),  # its list may lag
        ("digests", "ignore", "unchanged"),
        ("digests", "late", "update"),
        ("names", "late", "update"),
        ("nothing", "late", "update"),
    ],
)
def test_push_resends_the_restored_old_value_after_an_unconfirmed_write_of_a_new_one(shop, stamps, fault, action):
    shop.set_stamps(stamps)
    shop.push()
    shop.store(key="new")
    shop.faults["KEY"] = fault
    shop.push(status=FAILED)
    shop.faults.clear()
    shop.store(key="k")
    assert (shop.push()["KEY"], shop.host) == (action, PUSHED)


@pytest.mark.parametrize("fault", ["deny", "late"])
@pytest.mark.parametrize("is_new", [True, False])
def test_push_after_a_failed_write_does_not_overwrite_a_value_since_set_on_the_host(shop, fault, is_new):
    shop.push("--only KEY" if is_new else "")
    shop.store(key="new", mail="new")
    shop.faults["MAIL"] = fault
    shop.push(status=FAILED)
    shop.faults.clear()
    shop.host["MAIL"] = "theirs"
    assert (shop.push(status=22)["KEY"], shop.host["MAIL"]) == ("unchanged", "theirs")


@pytest.mark.parametrize("stamps", ["times", "names"])
def test_prune_fails_unless_the_host_confirms_the_deletion(shop, stamps):
    shop.set_stamps(stamps)
    shop.push()
    shop.declare("MAIL = {}")
    shop.faults["KEY"] = "ignore"
    shop.push("--prune", status=FAILED)
    shop.faults["KEY"] = "late"
    shop.push("--prune", status=FAILED)
    shop.faults.clear()
    shop.declare("KEY = {}\nMAIL = {}")
    assert (shop.push()["KEY"], shop.host) == ("add", PUSHED)


@pytest.mark.parametrize("case", ["force", "foreign", "unconfirmed", "protected"])
def test_rewriting_the_same_value_counts_as_confirmed_if_the_hosts_digest_is_unchanged(shop, case):
    shop.set_stamps("digests")
    shop.push()
    if case == "protected":
        shop.protect(key="k")
    else:
        pushed = {
            "force": PushedSecret("other", "other", "profile"),
            "unconfirmed": PushedSecret(UNKNOWN, "k", "profile"),
        }
        shop.edit_record(secrets={"KEY": pushed[case]} if case in pushed else {})
    assert shop.push("--only KEY" + " --force" * (case in ("force", "foreign"))) == {"KEY": "update"}
    assert shop.push("--only KEY") == {"KEY": "unchanged"}


@pytest.mark.parametrize(
    ("stamps", "checkpoints", "expected"),
    [
        ("times", 20, [[True], [True, True]]),
        ("nothing", 20, [[True], [False, True]]),
        ("nothing", 2, [[True, True], [True, True]]),
    ],
)
def test_push_records_each_write_as_an_attempt_before_sending_it(shop, monkeypatch, stamps, checkpoints, expected):
    def send(call, changes):
        attempts.append([each.is_attempt for each in shop.records[0].secrets.values()])
        return original(call, changes)

    original, shop.send, attempts = shop.send, send, []
    monkeypatch.setattr(pushing, "_MAX_CHECKPOINTS", checkpoints)
    shop.set_stamps(stamps)
    shop.push()
    assert attempts == expected


def test_record_drops_a_secret_only_when_it_is_gone_locally_and_on_the_host(shop):
    shop.declare("KEY = {}\nMAIL = {}\nGONE = {}")
    shop.store(gone="g")
    shop.push()
    shop.declare("KEY = {}\nMAIL = {}")
    del shop.host["GONE"], shop.host["MAIL"]
    shop.push("--only KEY")
    assert list(shop.records[0].secrets) == ["KEY", "MAIL", "GONE"]
    shop.push(status=22)
    assert list(shop.records[0].secrets) == ["KEY", "MAIL"]


def test_push_record_lists_secrets_skipped_over_a_host_conflict_until_they_are_overwritten(shop):
    shop.declare("KEY = {}\nMAIL = {}\nLOCAL = {}\nLARGE = {}\nOLD = {}")
    shop.store(DEVELOPMENT, local="l")
    shop.store(old="o")
    shop.push("--only KEY --only OLD")
    shop.store(large="too long" * 200, old="too long" * 200)
    shop.host |= dict.fromkeys(("KEY", "MAIL", "LOCAL"), "theirs")
    shop.push(status=22)
    assert (list(shop.records[0].skipped), list_entries(shop.records[0], "MAIL")) == (["KEY", "MAIL"], ["mail"])
    shop.push("--only OLD", status=22)
    assert list(shop.records[0].skipped) == ["KEY", "MAIL"]
    shop.faults["MAIL"] = "late"
    shop.push("--only MAIL --force", status=FAILED)
    assert list(shop.records[0].skipped) == ["KEY", "MAIL"]
    shop.faults.clear()
    shop.push("--force", status=22)
    assert not shop.records[0].skipped


def test_push_record_stops_listing_a_secret_as_skipped_once_the_host_conflict_is_gone(shop):
    shop.set_stamps("digests")
    shop.push("--only KEY")
    shop.host |= dict.fromkeys(PUSHED, "theirs")
    shop.push(status=22)
    shop.host = {"KEY": "k"}
    shop.push("--only KEY")
    assert not shop.records[0].skipped


@pytest.mark.parametrize(
    ("case", "status", "entries"),
    [
        ("sent", 0, ["other"]),
        ("same", 0, ["other"]),
        ("late", FAILED, ["key", "other"]),
        ("skip", 22, ["key", "other"]),
    ],
)
def test_push_record_keeps_a_variables_old_store_entry_until_the_new_value_is_confirmed(shop, case, status, entries):
    shop.push()
    shop.declare('KEY = { name = "other" }\nMAIL = {}')
    shop.store(other="k" if case == "same" else "o")
    shop.faults["KEY"] = case
    if case == "skip":
        shop.host["KEY"] = "theirs"
    shop.push(status=status)
    assert list_entries(shop.records[0], "KEY") == entries


@pytest.mark.parametrize(
    ("folder", "listing", "fingerprint", "is_adopted"),
    [
        (".", {"KEY": "1"}, "new", True),
        ("api", {"KEY": "1"}, "old", True),
        ("api", {"KEY": "1"}, "new", False),
        (".", {"KEY": "2"}, "old", False),
        (".", {"KEY": "1"}, None, False),
        (".", {}, "old", False),
        (".", None, "old", False),
    ],
)
def test_push_adopts_a_write_by_another_target_at_the_same_destination_only_if_still_current(
    folder, listing, fingerprint, is_adopted
):
    journal = PushJournal(None, make_record("."), [make_record(folder, KEY="old")])
    journal.adopt_sibling_writes({"KEY": PushedSecret(fingerprint, None, "")} if fingerprint else {}, listing)
    assert bool(journal.secrets) == is_adopted


@pytest.mark.parametrize(
    ("folder", "written", "expected"),
    [(".", "new", "new"), (".", None, None), ("api", "old", "old"), ("api", "new", UNKNOWN), ("api", None, UNKNOWN)],
)
def test_push_updates_or_invalidates_the_record_of_another_target_at_the_same_destination(
    tmp_path, folder, written, expected
):
    records = PushRecords(str(tmp_path / "pushes.json"))
    sibling = make_record(folder, "--debug", KEY="old", MAIL="kept")
    change = written and PushedSecret(written, "2", "profile")
    PushJournal(records, make_record("."), [sibling]).save({"KEY": change, "OTHER": PushedSecret("f", "2", "profile")})
    secrets = dict(records.read()[0].secrets)
    pushed = secrets.pop("KEY", None)
    assert (pushed and pushed.fingerprint, list(secrets)) == (expected, ["MAIL"])
    assert expected != UNKNOWN or pushed.stamp not in (None, "1", "2")  # which makes its next push a conflict


def make_record(folder, *arguments, **fingerprints):
    secrets = {name: PushedSecret(each, "1", "profile") for name, each in fingerprints.items()}
    return PushRecord(PushTarget("github", folder, (), "", arguments), "", "", None, is_complete=True, secrets=secrets)


def test_invalid_value_for_one_target_does_not_stop_the_push_to_the_other_targets(shop):
    shop.push("--only MAIL -- --to=blog")
    shop.push("--only KEY")
    shop.declare('KEY = {}\nMAIL = { type = "int" }')
    shop.store(key="new")
    shop.fw("push --yes", status=14)
    assert shop.host == PUSHED | {"KEY": "new"}


def test_denied_write_for_one_target_does_not_stop_the_push_to_the_other_targets(shop):
    shop.push("--only MAIL -- --to=blog")
    shop.push("--only KEY")
    shop.store(key="new", mail="new")
    shop.faults["MAIL"] = "deny"
    shop.fw("push --yes", status=FAILED)
    assert shop.host == PUSHED | {"KEY": "new"}


@pytest.fixture(params=["push", "update_target"])
def entry_point(request, shop, monkeypatch):
    """Pushes to two targets. Then `fw push` may call `update_target` instead, as a rotation does, for the last one."""

    def run(session, options):
        request = PushRequest((), force=False, prune=False)
        update_target(session, current.resolver(session), shop.records[-1].target, request, yes=options.yes)
        return Result(dict)

    shop.push("--only MAIL -- --to=blog")
    shop.push("--only KEY")
    shop.store(key="new", mail="new")
    if request.param == "update_target":
        monkeypatch.setattr(push_command, "run", run)


@pytest.mark.usefixtures("entry_point")
def test_push_needs_consent_holds_the_lock_reports_failure_and_wipes_its_key(shop, monkeypatch):
    def read_values(push, resolver, key):
        with closing(FileLock(f"{next(Path.home().glob('factorywager/pushes/*/*.json'))}.lock")) as lock:
            seen.append((lock.try_acquire(), key))
        original(push, resolver, key)

    original, seen = pushing.Push.read_values, []
    monkeypatch.setattr(pushing.Push, "read_values", read_values)
    shop.fw(f"{ASKING} --only KEY", status=2)
    shop.faults["KEY"] = "deny"
    shop.fw(f"{ASKING} --only KEY --yes", status=FAILED)
    shop.faults.clear()
    shop.fw(f"{ASKING} --only KEY --yes")
    assert shop.host == PUSHED | {"KEY": "new"}
    assert seen[-1][0] is False
    with pytest.raises(SecretReleasedError):
        seen[-1][1].copy_key()
