"""Which hosts `HostGuard` finds, and each step that asks it. Commands run in this process, with a host in memory."""

import os
from contextlib import closing
from pathlib import Path
from types import SimpleNamespace

import pytest

from addons.push.memory_host import DEVELOPMENT, DOTENV, PRODUCTION, MemoryProject, answer
from factorywager.addons.rotation import deployed_values, host_guard
from factorywager.addons.rotation.driver import Facts
from factorywager.addons.rotation.drivers import command as command_driver
from factorywager.addons.rotation.host_guard import HostGuard, Revocation
from factorywager.blocking import Rotation, Secrets
from factorywager.errors import (
    BestPracticeWarning,
    CanceledError,
    InteractionRequiredError,
    SecretReleasedError,
    UnavailableError,
)
from factorywager.flow.blocking import run
from factorywager.formats.age.keys import PrivateKey
from factorywager.model import Ref, Secret
from factorywager.model.settings import Settings
from factorywager.operations import Operations
from factorywager.records import keys
from factorywager.records.pushes import UNKNOWN, PushedSecret
from factorywager.stores.vault.store import VaultStore

pytestmark = pytest.mark.external

OLD, NEW = "old5Nw8Hs3Jc6Vb", "new2Kd4Fg6Hj8Lp"
KEY = Ref(PRODUCTION, "key")
URL = "smtp://app:{}@mail.example.com"
COMPOSED = 'KEY = {}\nURL = { compose = "app:${KEY}" }'
ROTATE = "rotate KEY --profile production"
START = f"{ROTATE} --driver command"
DUE = "rotate --due --profile production"


class Target:
    """A driver whose target accepts the values in ``valid``."""

    def __init__(self):
        self.facts, self.valid = Facts(overlap=True), {OLD}

    def mint(self, old, identity):
        return answer(Secret(NEW))

    def install(self, new, old):
        self.valid = {new.reveal(), *(self.valid if self.facts.overlap else ())}
        return answer()

    def verify(self, value):
        return answer(value.reveal() in self.valid)

    def drain(self, old):
        return answer(result=True)

    def revoke(self, value, valid, *, sessions):
        return answer(self.valid.discard(value.reveal()))


@pytest.fixture
def shop(tmp_path, monkeypatch):
    shop = MemoryProject(tmp_path, monkeypatch)
    shop.declare("KEY = {}")
    shop.store(key=OLD)
    return shop


@pytest.fixture
def target(shop, monkeypatch):
    """The driver `command`, for a secret that has been pushed."""
    target = Target()
    monkeypatch.setattr(command_driver, "make", lambda _: answer(target))
    shop.push()
    return target


def find_hosts(action="revoke", old=OLD, ref=KEY, other_stores=()):
    with closing(VaultStore()) as store:
        guard = HostGuard([*other_stores, (Operations(store), None)], Settings.current(), lambda *_: False)
        return run(guard.find_hosts(Revocation(action, [ref], {ref: Secret(old)} if old else {})))


def make_due(shop):
    shop.declare('KEY = { expires = 2020-01-01, rotate = { driver = "command" } }')
    shop.fw("allow --profile production")


def fail(error):
    def call(*_, **__):
        raise error("made up")

    return call


@pytest.mark.parametrize(
    ("pushed", "action", "old", "is_affected"),
    [
        (OLD, "revoke", OLD, True),
        (OLD, "revoke", None, True),
        (OLD, "undo", OLD, False),
        (NEW, "revoke", OLD, False),
        (NEW, "undo", OLD, True),
        (NEW, "replace", NEW, True),
        (NEW, "plan", None, True),
    ],
)
def test_host_guard_reports_a_host_whose_deployed_value_a_revoke_or_undo_would_invalidate(
    shop, pushed, action, old, is_affected
):
    shop.store(key=pushed)
    shop.push()
    shop.store(key=NEW)
    assert bool(find_hosts(action, old)) == is_affected


@pytest.mark.parametrize(
    ("name", "fingerprint", "is_affected"), [("KEY", "other", False), ("KEY", UNKNOWN, True), ("URL", "other", True)]
)
def test_host_guard_reports_a_value_pushed_from_the_shell_only_if_unconfirmed_or_composed(
    shop, name, fingerprint, is_affected
):
    shop.declare(COMPOSED)
    shop.push()
    shop.edit_record(secrets={name: PushedSecret(fingerprint, None, "environment")})
    assert bool(find_hosts()) == is_affected


def test_host_is_affected_if_another_variable_has_the_old_value(shop):
    shop.declare("KEY = {}\nOTHER = {}")
    shop.store(key=NEW, other=OLD)
    shop.push("--only OTHER")
    shop.store(other="changed")
    assert find_hosts()
    assert not find_hosts(old="never pushed")


def test_host_guard_reports_a_secret_inherited_from_development_only_if_it_was_pushed(shop):
    inherited = Ref(DEVELOPMENT, "key")
    shop.store(DEVELOPMENT, key=NEW)
    shop.push()
    shop.store(key="changed")
    assert not find_hosts("plan", None, inherited)
    shop.delete("key")
    shop.push("--only KEY")
    assert find_hosts("plan", None, inherited)
    assert not find_hosts("plan", None)


def test_host_is_affected_if_the_push_skipped_the_secret(shop):
    shop.host["KEY"] = "theirs"
    shop.store(key=NEW)
    shop.push(status=22)
    assert find_hosts()


def test_host_is_affected_by_a_composed_value_that_is_no_longer_declared(shop):
    shop.declare(f"{COMPOSED}\nOTHER = {{}}")
    shop.push("--only URL")
    shop.declare("KEY = {}\nOTHER = {}")
    assert find_hosts()
    assert not find_hosts(old=None, ref=Ref(PRODUCTION, "other"))


@pytest.mark.parametrize(
    ("declared", "ref", "is_affected"),
    [
        ("KEY = {}", KEY, True),
        ("KEY = {}", Ref(DEVELOPMENT, "url"), True),
        ("KEY = {}", Ref(DEVELOPMENT, "URL"), True),
        ("KEY = {}", Ref(DEVELOPMENT, "key"), False),
        ('KEY = {}\nURL = { chain = ["env"] }', KEY, False),
        (COMPOSED, KEY, True),
        ("KEY = {}\nPART = {}", KEY, False),
    ],
)
def test_host_guard_infers_the_source_secrets_if_the_push_record_lists_none(shop, declared, ref, is_affected):
    shop.declare(COMPOSED)
    shop.push("--only URL")
    shop.edit_record(entries={})
    shop.store(key=NEW)
    shop.declare(declared, DOTENV)
    Path(".env.production").write_text("URL=app:${PART}\n" * ("PART" in declared))
    assert bool(find_hosts(old=None, ref=ref)) == is_affected


def test_host_is_affected_if_another_entry_contains_the_password(shop):
    shop.declare("KEY = {}\nQUEUE = {}")
    shop.store(queue=URL.format(OLD))
    shop.push("--only QUEUE")
    assert find_hosts("replace")
    shop.store(key=NEW)
    assert find_hosts()
    shop.store(queue=URL.format(NEW))
    assert find_hosts()
    shop.push("--only QUEUE")
    assert not find_hosts()


@pytest.mark.parametrize("problem", ["record", "key", "folder"])
def test_host_guard_reports_an_uncheckable_host_only_for_secrets_of_the_hosts_project(
    shop, monkeypatch, tmp_path, problem
):
    shop.store(key=NEW)
    shop.push()
    monkeypatch.chdir(tmp_path)
    assert not find_hosts()
    if problem == "record":
        next(Path(os.environ["FACTORYWAGER_HOME"]).glob("pushes/*/*.json")).write_text("{")
    elif problem == "key":
        monkeypatch.setattr(keys, "find", lambda _: answer())
    else:
        (tmp_path / "shop").rename("moved")
    assert find_hosts()
    assert not find_hosts(ref=Ref("local.blog", "key"))


def test_host_guard_can_still_check_the_push_record_of_a_moved_checkout(shop, tmp_path):
    shop.store(key=NEW)
    shop.push()
    shop.edit_record(root=str(tmp_path / "gone"), repository=None)
    assert not find_hosts()


def test_host_of_another_project_is_affected_if_it_uses_the_entry(shop, monkeypatch, tmp_path):
    shop.store("local.blog", key=NEW)
    shop.push()
    monkeypatch.chdir(tmp_path)
    assert find_hosts(ref=Ref("local.blog", "key"))


def test_app_with_its_own_service_checks_the_monorepo_roots_push_record(shop, monkeypatch):
    shop.git("init")
    shop.push()
    root = Path("factorywager.toml")
    root.write_text(root.read_text().replace("[project]", '[project]\nmembers = ["web"]'))
    Path("web").mkdir()
    Path("web/factorywager.toml").write_text('[project]\nname = "web"\nservice = "local.web"\n[secrets.KEY]\n')
    monkeypatch.chdir("web")
    monkeypatch.setattr(keys, "find", lambda _: answer())
    assert find_hosts(ref=Ref("local.web", "key"))


def test_host_guard_checks_the_remaining_stores_if_one_store_is_unavailable(shop):
    shop.push()
    absent = SimpleNamespace(terms=fail(UnavailableError), serving=None, internally=fail(UnavailableError))
    assert find_hosts(other_stores=[(absent, None)])


def test_host_guard_propagates_canceled_error_from_a_host_check(shop, monkeypatch):
    shop.push()
    monkeypatch.setattr(host_guard, "_check_target", fail(CanceledError))
    with pytest.raises(CanceledError):
        find_hosts()


def test_host_guard_wipes_the_secret_values_and_the_fingerprint_key_after_its_check(shop, monkeypatch):
    def read_local_values(resolver, names, key, from_shell):
        values = yield from original(resolver, names, key, from_shell)
        reads.extend([values["KEY"].outcome.value.reveal, key.copy_key])
        return values

    original, reads = deployed_values.read_local_values, []
    shop.push()
    monkeypatch.setattr(deployed_values, "read_local_values", read_local_values)
    assert find_hosts()
    for read in reads:
        with pytest.raises(SecretReleasedError):
            read()


@pytest.mark.parametrize(
    ("origin", "fingerprint", "pushed_origin", "may_send"),
    [
        ("profile", "f", "inherited", True),
        ("profile", None, "profile", False),
        ("inherited", "f", "inherited", True),
        ("inherited", "f", "profile", False),
        ("environment", "f", "environment", False),
        (None, None, "profile", False),
    ],
)
def test_may_send_is_true_only_for_a_profile_value_or_a_value_already_pushed_as_inherited(
    origin, fingerprint, pushed_origin, may_send
):
    local = origin and SimpleNamespace(origin=origin, fingerprint=fingerprint)
    deployed = deployed_values.DeployedValue("KEY", PushedSecret("old", None, pushed_origin), set(), set(), local)
    assert deployed.may_send == may_send


def start_and_wait(shop):
    """Rotate at a terminal, and decline to revoke the old value, like every later question."""
    shop.use_terminal(lambda: False)
    shop.fw(START, status=22)


def test_rotate_keeps_the_old_value_valid_until_the_new_value_is_pushed(shop, target):
    start_and_wait(shop)
    for line in (f"{ROTATE} --resume --no-wait", f"{DUE} --quiet", DUE):
        done = shop.fw(line, status=22)
        assert target.valid == {OLD, NEW}
        assert "Example" in done.err
    shop.push()
    shop.fw(f"{ROTATE} --resume")
    assert target.valid == {NEW}


@pytest.mark.parametrize(
    ("option", "reply", "status", "valid"),
    [
        ("", None, 0, {NEW}),
        ("--yes", False, 0, {NEW}),
        ("", True, 0, {NEW}),
        ("", False, 22, {OLD, NEW}),
        ("--dry-run", None, 0, {OLD}),
    ],
)
def test_rotate_warns_of_the_host_and_asks_before_revoking(shop, target, option, reply, status, valid):
    if reply is not None:
        shop.use_terminal(lambda: reply)
    done = shop.fw(f"{START} {option}", status=status)
    assert target.valid == valid
    assert ("pushed to" if valid == {OLD} else "in use") in done.err


def test_rotate_due_keeps_a_deployed_old_value_valid_even_at_a_terminal(shop, target):
    make_due(shop)
    shop.use_terminal(lambda: True)
    shop.fw(DUE, status=22)
    assert target.valid == {OLD, NEW}


def test_dry_runs_of_rotate_due_and_resume_report_the_host_that_has_the_old_value(shop, target):
    make_due(shop)
    done = shop.fw(f"{DUE} --dry-run")
    assert "Example" in done.err
    start_and_wait(shop)
    for line in (DUE, f"{ROTATE} --resume"):
        done = shop.fw(f"{line} --dry-run")
        assert "Example" in done.err


@pytest.mark.parametrize(
    "facts", [Facts(), Facts(overlap=True, at_once=True), Facts(by_hand=True), Facts(answers=False)]
)
def test_deployed_value_is_not_rotated_if_it_would_stop_working_at_once(shop, target, facts):
    target.facts = facts
    make_due(shop)
    shop.fw(DUE, status=22)
    start_and_wait(shop)
    assert (target.valid, shop.fw(f"{ROTATE} --status --json").json()["rotations"]) == ({OLD}, [])


@pytest.mark.parametrize(("facts", "valid"), [(Facts(), {OLD}), (Facts(overlap=True), {OLD, NEW})])
def test_rotate_due_does_not_invalidate_a_deployed_value_when_resuming_a_rotation(shop, target, facts, valid):
    target.facts, target.mint = facts, fail(UnavailableError)
    shop.fw(f"{START} --yes", status=UnavailableError.exit_status)
    del target.mint
    shop.fw(DUE, status=22)
    assert target.valid == valid


def test_rotate_finishes_without_a_push_if_it_has_no_old_value_to_revoke(shop, target):
    start_and_wait(shop)
    target.valid.remove(OLD)
    shop.fw(f"{ROTATE} --resume")
    shop.fw(f"{ROTATE} --driver generated")
    assert shop.host == {"KEY": OLD}


@pytest.mark.parametrize("facts", [Facts(), Facts(overlap=True)])
def test_leaked_value_is_revoked_without_waiting_for_a_host(shop, target, facts):
    target.facts = facts
    shop.fw(f"{START} --leaked")
    assert target.valid == {NEW}


def test_rotation_waits_for_the_host_if_the_target_cannot_verify_values(shop, target):
    target.facts, target.verify = Facts(overlap=True, answers=False), lambda _: answer(result=False)
    start_and_wait(shop)
    assert target.valid == {OLD, NEW}


def test_rotate_finishes_without_a_push_if_the_user_revokes_the_old_value_manually(shop, target):
    target.facts = Facts(overlap=True, by_hand=True, answers=False)
    shop.fw(START)
    assert shop.fw("get KEY --profile production").text.strip() == NEW


def test_rotate_undo_keeps_both_values_valid_if_the_new_value_is_deployed(shop, target):
    start_and_wait(shop)
    shop.fw(f"{ROTATE} --undo")
    shop.fw(START, status=22)
    shop.push()
    shop.fw(f"{ROTATE} --undo", status=22)
    assert target.valid == {OLD, NEW}


@pytest.mark.parametrize("facts", [Facts(), Facts(overlap=True)])
def test_noninteractive_rotate_and_undo_proceed_with_a_warning_if_the_value_is_deployed(shop, target, facts):
    target.facts = facts
    for line, value in ((START, NEW), (f"{ROTATE} --undo", OLD)):
        done = shop.fw(line)
        assert "in use on Example" in done.err
        shop.push()
        assert (target.valid, shop.host) == ({value}, {"KEY": value})


@pytest.mark.parametrize("facts", [Facts(), Facts(overlap=True)])
def test_rotation_api_warns_about_a_deployed_value_unless_ignore_hosts_is_set(shop, target, facts):
    target.facts = facts
    with Secrets(service=PRODUCTION) as secrets:
        rotation = Rotation(secrets)
        with pytest.warns(BestPracticeWarning, match="Example"):
            assert rotation.rotate("key", "command").state == "done"
        shop.push()
        rotation.undo("key", ignore_hosts=True)  # pytest makes a warning an error
    assert target.valid == {OLD}


@pytest.mark.long
@pytest.mark.smoke
def test_rotate_undo_to_an_exposed_value_warns_that_the_host_has_the_undone_value(shop, target):
    for line in (
        "team init ada",
        "team push KEY --profile production",
        f"team add bob {PrivateKey(bytes(range(32))).public}",
        "team remove bob",
    ):
        shop.fw(line)
    shop.fw(f"{START} --yes")
    shop.push()
    done = shop.fw(f"{ROTATE} --undo --yes")
    assert "that you have just replaced" in done.err


def test_secret_revoke_asks_about_the_host_only_at_a_terminal(shop):
    shop.push()
    shop.store(key=NEW)
    done = shop.fw("secret revoke KEY --profile production", status=InteractionRequiredError.exit_status)
    assert "Example" in done.err
    assert "--done" in done.err
    shop.use_terminal(lambda: False)
    done = shop.fw("secret revoke KEY --profile production", status=InteractionRequiredError.exit_status)
    assert "nothing was revoked" in done.err
