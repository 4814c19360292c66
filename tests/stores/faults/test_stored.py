"""`StoreError.stored`: what the daemon acknowledged before the connection, the daemon or the time was lost."""

from collections.abc import Callable

import pytest

from factorywager.errors import StoreError
from factorywager.testing import FakeSecretService, Fault
from harness.caller import Caller

from .operations import SERVICE

pytestmark = pytest.mark.external

NAMES = [f"several-{number}" for number in range(8)]
SHORT, AMPLE = 1, 60  # seconds


def _fail_writing(fake: FakeSecretService, secrets: Caller, fault: Fault, skip: int, timeout: float) -> StoreError:
    fake.arm(fault, "CreateItem", skip=skip)
    secrets.operations.timeout = timeout
    with pytest.raises(StoreError) as caught:
        secrets.set_many(SERVICE, {name: f"value of {name}" for name in NAMES})
    fake.disarm()

    if fault is Fault.NEVER_ANSWERS:
        # Wait for the calls that are still queued, which would count towards the next fault's `skip`.
        secrets.operations.timeout = AMPLE
        secrets.get(SERVICE, "absent")
    return caught.value


@pytest.mark.parametrize("skip", [0, 1, 3, 7])
@pytest.mark.parametrize(
    "fault",
    [Fault.DISCONNECTS, Fault.TRUNCATED_AND_CLOSED, Fault.DIES_BEFORE_ACTING, Fault.NEVER_ANSWERS, Fault.GARBAGE],
    ids=lambda fault: fault.name,
)
def test_set_many_error_lists_the_acknowledged_writes(
    fake: FakeSecretService, open_secrets: Callable[..., Caller], fault: Fault, skip: int
) -> None:
    """Regression test: `stored` was empty after a lost connection, whatever had been stored."""
    secrets = open_secrets("secret-service", interactive=True, timeout=AMPLE)
    if fault is Fault.NEVER_ANSWERS:
        error = _fail_writing(fake, secrets, fault, skip, SHORT)
        if len(error.stored) < skip:  # on a busy machine, the deadline can come before the fault
            error = _fail_writing(fake, secrets, fault, skip, AMPLE)
    else:
        error = _fail_writing(fake, secrets, fault, skip, AMPLE)
    assert error.service == SERVICE
    assert error.name in NAMES if error.stored else error.name in (None, *NAMES)
    assert error.name not in error.stored
    assert set(NAMES[:skip]) <= set(error.stored)
    for name in error.stored:
        assert fake.values(SERVICE, name) == [f"value of {name}".encode()]
        assert name in error.message


def test_set_many_error_lists_the_stored_names_if_the_connection_drops_during_a_search(
    fake: FakeSecretService, open_secrets: Callable[..., Caller]
) -> None:
    if "KeePassXC" in str(fake.personality):
        pytest.skip("needs a daemon that is written to in one go")
    secrets = open_secrets("secret-service", interactive=True, timeout=AMPLE)
    fake.arm(Fault.DISCONNECTS, "SearchItems", skip=2)
    with pytest.raises(StoreError) as caught:
        secrets.set_many(SERVICE, {name: f"value of {name}" for name in NAMES})
    written = {name for name in NAMES if fake.values(SERVICE, name)}
    assert written >= set(caught.value.stored)
    # With GNOME Keyring, the searches come before the writes.
    assert not written or set(NAMES[:2]) <= set(caught.value.stored)
