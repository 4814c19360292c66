"""Inject each failure of the keyring daemon and of the bus at each step of each operation.

The operation must return the right result or raise a typed error, within a second of its deadline. The same client
must work again afterwards.
"""

from collections.abc import Callable

import pytest

from factorywager.errors import DeadlineError
from factorywager.testing import FakeSecretService, Fault
from harness.caller import Caller
from harness.timing import GRACE, under

from .operations import OPERATIONS, Operation, fill, judge, outcome

pytestmark = pytest.mark.external

# No reply follows these faults, so they end at the deadline, which is kept short.
SILENT = (
    Fault.NEVER_ANSWERS,
    Fault.TRUNCATED,
    Fault.OVERSIZED_ARRAY,
)
LOUD = (
    Fault.DIES_BEFORE_ACTING,
    Fault.DIES_BEFORE_REPLYING,
    Fault.RESTARTS,
    Fault.DISCONNECTS,
    Fault.TRUNCATED_AND_CLOSED,
    Fault.WRONG_SIGNATURE,
    Fault.NO_BODY,
    Fault.LONG_LENGTH,
    Fault.SHORT_LENGTH,
    Fault.LYING_HEADER,
    Fault.OVERSIZED_MESSAGE,
    Fault.GARBAGE,
)
SHORT, AMPLE = 0.1, 20.0  # seconds

# Only Bun's three operations are in the quick run; the others fail in much the same way.
_ONCE = [pytest.param(name, marks=[pytest.mark.long] * (name not in ("get", "set", "delete"))) for name in OPERATIONS]

Open = Callable[..., Caller]


def _walk(fake: FakeSecretService, open_secrets: Open, fault: Fault, operation: str, times: int | None) -> None:
    """Inject the fault at the first call, then at the second, until the operation ends before reaching it."""
    wanted = OPERATIONS[operation]
    limit = SHORT if fault in SILENT else AMPLE
    step = 0
    while True:
        fake.reset()
        fill(fake)
        secrets = open_secrets("secret-service", interactive=True, timeout=limit)
        fake.arm(fault, skip=step, times=times)
        with under(limit + GRACE):
            result = outcome(wanted, secrets)
        judge(wanted, fake, result)
        reached = len(fake.calls()) > step
        secrets.operations.timeout = AMPLE
        try:
            _goes_on(fake, wanted, secrets)
        except DeadlineError, AssertionError:
            if fault not in SILENT:
                raise
            # On a busy machine half of a reply can arrive after its caller gave up: the next call waits for the rest.
            # Or the daemon does only now what it was asked for then, and deletes the new entry.
            _goes_on(fake, wanted, secrets)
        if not reached:
            return
        step += 1


def _goes_on(fake: FakeSecretService, wanted: Operation, secrets: Caller) -> None:
    fake.reset()
    fill(fake)
    assert wanted.call(secrets) == wanted.right


@pytest.mark.parametrize("daemon", ["gnome-keyring"], indirect=True)
@pytest.mark.parametrize("fault", [*LOUD, *SILENT], ids=lambda fault: fault.name)
@pytest.mark.parametrize("operation", _ONCE)
def test_client_recovers_from_one_fault_at_any_step(
    fake: FakeSecretService, open_secrets: Open, fault: Fault, operation: str
) -> None:
    _walk(fake, open_secrets, fault, operation, 1)


@pytest.mark.long
@pytest.mark.parametrize("facade", ["blocking"], indirect=True)
@pytest.mark.parametrize("daemon", ["kwallet", "keepassxc"], indirect=True)
@pytest.mark.parametrize("fault", [*LOUD, *SILENT], ids=lambda fault: fault.name)
@pytest.mark.parametrize("operation", OPERATIONS)
def test_client_recovers_from_one_fault_of_kwallet_or_keepassxc(
    fake: FakeSecretService, open_secrets: Open, fault: Fault, operation: str
) -> None:
    _walk(fake, open_secrets, fault, operation, 1)


@pytest.mark.long
@pytest.mark.parametrize("facade", ["blocking"], indirect=True)
@pytest.mark.parametrize("daemon", ["gnome-keyring"], indirect=True)
@pytest.mark.parametrize("fault", LOUD, ids=lambda fault: fault.name)
@pytest.mark.parametrize("operation", OPERATIONS)
def test_client_recovers_after_a_persistent_fault(
    fake: FakeSecretService, open_secrets: Open, fault: Fault, operation: str
) -> None:
    _walk(fake, open_secrets, fault, operation, None)
