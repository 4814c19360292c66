"""Locks and prompts: each way a prompt may end, for each operation, on each daemon's ways; never "missing"."""

from collections.abc import Callable

import pytest

from factorywager.errors import CanceledError, DeadlineError, InteractionNotAllowedError, StoreError
from factorywager.stores.secret_service.prompts import DaemonPrompts
from factorywager.stores.secret_service.store import SecretServiceStore
from factorywager.testing import FakeSecretService, Fault, User
from factorywager.testing.secret_service import KEEPASSXC
from harness.caller import Caller
from harness.timing import DEADLINE, GRACE, under

from .operations import NAME, NEW, OPERATIONS, SERVICE, judge, outcome

pytestmark = pytest.mark.external

Open = Callable[..., Caller]

ANSWERED = (User.AGREES, User.IS_NOT_ASKED, User.IS_FASTER)


@pytest.mark.parametrize("operation", OPERATIONS)
@pytest.mark.parametrize("user", ANSWERED, ids=lambda user: user.name)
def test_every_operation_succeeds_once_the_unlock_prompt_is_answered(
    fake: FakeSecretService, open_secrets: Open, operation: str, user: User
) -> None:
    """Also one that completes silently, or before the daemon has said that it shows it."""
    fake.lock()
    fake.user = user
    result = outcome(OPERATIONS[operation], open_secrets("secret-service", interactive=True, timeout=60))
    judge(OPERATIONS[operation], fake, result)
    assert not isinstance(result, StoreError), result


@pytest.mark.parametrize("operation", OPERATIONS)
def test_dismissed_unlock_prompt_raises_canceled_error_and_is_not_shown_again_immediately(
    fake: FakeSecretService, open_secrets: Open, operation: str
) -> None:
    fake.lock()
    fake.user = User.DISMISSES
    store = SecretServiceStore()
    store._prompts = DaemonPrompts(cool_down=60)
    secrets = open_secrets(store, interactive=True, timeout=60)
    for _ in range(2):
        result = outcome(OPERATIONS[operation], secrets)
        judge(OPERATIONS[operation], fake, result)
        assert isinstance(result, CanceledError) or result == OPERATIONS[operation].right
    assert len(fake.dialogs) <= 1  # the second time falls into the cool-down


@pytest.mark.parametrize("operation", OPERATIONS)
def test_operations_time_out_if_the_unlock_prompt_is_not_answered(
    fake: FakeSecretService, open_secrets: Open, operation: str
) -> None:
    fake.lock()
    fake.user = User.IS_AWAY
    secrets = open_secrets("secret-service", interactive=True, timeout=DEADLINE / 4)
    with under(DEADLINE / 4 + GRACE):
        result = outcome(OPERATIONS[operation], secrets)
    judge(OPERATIONS[operation], fake, result)
    assert isinstance(result, DeadlineError) or result == OPERATIONS[operation].right


@pytest.mark.parametrize("operation", OPERATIONS)
def test_non_interactive_client_shows_no_unlock_prompt(
    fake: FakeSecretService, open_secrets: Open, operation: str
) -> None:
    fake.lock()
    result = outcome(OPERATIONS[operation], open_secrets("secret-service", interactive=False, timeout=60))
    judge(OPERATIONS[operation], fake, result)
    assert isinstance(result, InteractionNotAllowedError) or result == OPERATIONS[operation].right
    assert fake.dialogs == []


@pytest.mark.parametrize("user", User, ids=lambda user: user.name)
@pytest.mark.parametrize("absent", ["get", "delete", "exists", "get_many"])
def test_locked_keyring_reports_an_entry_as_missing_only_after_it_is_unlocked(
    fake: FakeSecretService, open_secrets: Open, user: User, absent: str
) -> None:
    fake.lock()
    fake.user = user
    secrets = open_secrets("secret-service", interactive=True, timeout=DEADLINE / 4 if user is User.IS_AWAY else 60)
    calls: dict[str, tuple[Callable[[], object], object]] = {
        "get": (lambda: secrets.get(SERVICE, "absent"), None),
        "delete": (lambda: secrets.delete(SERVICE, "absent"), False),
        "exists": (lambda: secrets.exists(SERVICE, "absent"), False),
        "get_many": (lambda: secrets.get_many(SERVICE, ["absent"]), {}),
    }
    call, missing = calls[absent]
    if user in ANSWERED:
        assert call() == missing
    else:
        with pytest.raises(CanceledError if user is User.DISMISSES else DeadlineError):
            call()


@pytest.mark.parametrize("operation", OPERATIONS)
@pytest.mark.parametrize("user", User, ids=lambda user: user.name)
def test_operations_succeed_if_a_prompt_for_each_change_is_accepted(
    fake: FakeSecretService, open_secrets: Open, operation: str, user: User
) -> None:
    """As KeePassXC: creating and deleting too go by a prompt."""
    fake.arm(Fault.PROMPTS)
    fake.user = user
    limit = DEADLINE / 4 if user is User.IS_AWAY else 60
    with under(limit + GRACE):
        result = outcome(OPERATIONS[operation], open_secrets("secret-service", interactive=True, timeout=limit))
    judge(OPERATIONS[operation], fake, result)
    if user in ANSWERED:
        assert not isinstance(result, StoreError), result


@pytest.mark.parametrize("operation", OPERATIONS)
def test_operations_end_in_time_if_the_keyring_stays_locked_after_unlock(
    fake: FakeSecretService, open_secrets: Open, operation: str
) -> None:
    fake.lock()
    fake.arm(Fault.STAYS_LOCKED)
    with under(DEADLINE + GRACE):
        result = outcome(OPERATIONS[operation], open_secrets("secret-service", interactive=True, timeout=DEADLINE))
    judge(OPERATIONS[operation], fake, result)


def test_each_get_prompts_again_if_the_daemon_unlocks_an_item_for_one_read_only(
    fake: FakeSecretService, open_secrets: Open
) -> None:
    fake.arm(Fault.ITEM_LOCKS)
    secrets = open_secrets("secret-service", interactive=True, timeout=60)
    for times in (1, 2, 3):
        assert secrets.get(SERVICE, NAME) == "made-up-old-value"
        assert fake.dialogs == ["unlock"] * times


@pytest.mark.parametrize("daemon", ["keepassxc"], indirect=True)
def test_set_creates_no_keepassxc_database_if_the_default_alias_is_missing(
    fake: FakeSecretService, open_secrets: Open
) -> None:
    assert fake.personality is KEEPASSXC
    fake.arm(Fault.NO_DEFAULT_ALIAS)
    secrets = open_secrets("secret-service", interactive=True, timeout=60)
    secrets.set(SERVICE, NAME, NEW)
    assert fake.values(SERVICE, NAME) == [NEW.encode()]
    assert len(fake.keyring.collections) == 1
    assert "create a collection" not in fake.dialogs
