"""Hides Credential Manager and the Keychain from each Python that has this folder on its PYTHONPATH."""

import sys

_SECURITY = "/System/Library/Frameworks/Security.framework/Security"


def hide_keyring_functions(event: str, arguments: tuple) -> None:
    """An audit hook. To ctypes, the system seems to lack them."""
    if event == "ctypes.dlsym":
        library, function = arguments
        if str(function).startswith("Cred") or getattr(library, "_name", None) == _SECURITY:
            raise AttributeError(f"only a test with the mark `external` may call {function}")


if __name__ == "sitecustomize":
    sys.addaudithook(hide_keyring_functions)
