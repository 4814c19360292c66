"""Notice a resolved value that only stands in for a secret: another tool's reference, ciphertext or call.

Every read loads this module, so it only looks for marks. `stored_ciphertext` has the full checks.
"""

from collections.abc import Sequence
from typing import TYPE_CHECKING, Final

from factorywager.errors import BestPracticeWarning, warn
from factorywager.model.reference import DOTENVX_CIPHERTEXT
lazy from factorywager.formats.varlock import has_call_shape
lazy from factorywager.model.op_references import describe_unresolved

lazy from .stored_ciphertext import reject_calls, reject_ciphertexts

if TYPE_CHECKING:
    from factorywager.model import Secret

    from .outcome import ValueOutcome
    from .resolver import Resolver

_OP_REFERENCE: Final = b"op://"
_PREFIXES: Final = (_OP_REFERENCE, DOTENVX_CIPHERTEXT)
_FIRST_BYTES: Final = _OP_REFERENCE[:1] + DOTENVX_CIPHERTEXT[:1]
_CALL_END: Final = b")"


def find_stand_in(value: Secret) -> bytes | None:
    """Return the mark of what may be another tool's reference, ciphertext or call, without copying the value."""
    with value.bytes as view:
        if not view or (view[0] not in _FIRST_BYTES and view[-1] not in _CALL_END):
            return None
        for prefix in _PREFIXES:
            if view[: len(prefix)] == memoryview(prefix):
                return prefix
        # Few passwords have a name before their first parenthesis, and the others need not load the full check.
        if view[-1] in _CALL_END and has_call_shape(view):
            return _CALL_END
    return None


def check_stand_ins(
    resolver: Resolver, stand_ins: Sequence[tuple[bytes, ValueOutcome]], *, files_first: bool, is_start: bool
) -> dict[str, ValueOutcome]:
    """Return the failures among the outcomes that have a mark of `find_stand_in`."""
    for mark, outcome in stand_ins:
        if mark == _OP_REFERENCE:
            _warn_of_1password_reference(outcome)

    # Without ``files_first``, no program gets the value, and `fw get` or an undo needs it as it is.
    if not files_first:
        return {}
    ciphertexts = [outcome for mark, outcome in stand_ins if mark == DOTENVX_CIPHERTEXT]
    calls = [outcome for mark, outcome in stand_ins if mark == _CALL_END]
    return reject_ciphertexts(resolver, ciphertexts, is_start=is_start) | reject_calls(resolver, calls)


def _warn_of_1password_reference(outcome: ValueOutcome) -> None:
    """Warn of an ``op://`` reference. It is still delivered, because the command may be ``op run``."""
    problem = describe_unresolved([outcome.name], outcome.source)
    warn(f"{problem}; store the value with `fw set {outcome.name}`, or use `op run`", BestPracticeWarning)
