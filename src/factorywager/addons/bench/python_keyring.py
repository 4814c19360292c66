"""A worker (worker.py) that measures python-keyring, on the backend that it chooses, with entries of its own.

Run as ``python -m factorywager.addons.bench.python_keyring SERVICE SIZE``; it deletes its entries when it exits.
"""

import sys
from contextlib import suppress
from itertools import cycle

import keyring
from keyring.errors import KeyringError

from .library import GROUP_FIFTY, GROUP_ONE, GROUP_SET
from .measure import Case, CaseError, time_calls
from .scratch import WRITE_ENTRY, make_entry_names, make_test_value
from .worker import serve

WHO = "python-keyring"


def main(service: str, size: int) -> None:
    backend = keyring.get_keyring()
    entries = make_entry_names(size)
    name_cycle = cycle(entries)
    values = cycle([make_test_value(1), make_test_value(2)])

    def get() -> None:
        if backend.get_password(service, next(name_cycle)) is None:
            raise CaseError("a test secret is missing")

    def fifty() -> None:
        for _ in range(50):
            get()

    cases = [
        Case("keyring.get", GROUP_ONE, WHO, lambda count: time_calls(get, count)),
        Case(
            "keyring.set",
            GROUP_SET,
            WHO,
            lambda n: time_calls(lambda: backend.set_password(service, WRITE_ENTRY, next(values)), n),
        ),
    ]
    if size >= 50:
        cases.append(Case("keyring.get_50", GROUP_FIFTY, WHO, lambda count: time_calls(fifty, count), secrets=50))
    try:
        for number, name in enumerate(entries):
            backend.set_password(service, name, make_test_value(number))
        serve(cases)
    finally:
        for name in [*entries, WRITE_ENTRY]:
            with suppress(KeyringError):
                backend.delete_password(service, name)


if __name__ == "__main__":
    main(sys.argv[1], int(sys.argv[2]))
