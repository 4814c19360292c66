"""What each Python process of `darwin_like.DarwinLike` runs at startup. It is imported from a ``.pth`` file."""

import _ctypes
import ctypes
import importlib
import os
import select
import selectors
import sys
import sysconfig
from pathlib import Path
from typing import Any

import macos

_FRAMEWORKS = "/System/Library/Frameworks/"
_LINUX_ONLY = {"prctl", "renameat2", "memfd_create", "syscall"}  # functions of the C library


def _hide_linux_functions() -> None:
    find_in_library, find_symbol = ctypes.CDLL.__getitem__, _ctypes.dlsym

    def get_function(library: ctypes.CDLL, name: str) -> Any:
        if name in _LINUX_ONLY:
            raise AttributeError(f"dlsym: {name}: symbol not found")
        return find_in_library(library, name)

    def dlsym(handle: int, name: str) -> int:
        if name in _LINUX_ONLY:
            raise OSError(f"dlsym: {name}: symbol not found")
        return find_symbol(handle, name)

    ctypes.CDLL.__getitem__ = get_function
    _ctypes.dlsym = dlsym


def _open_keychain_on_load() -> None:
    """The mock of Security.framework keeps its items where macOS does: in the home directory.

    ``MOCK_KEYCHAIN_APPLICATION`` gives the process another code signature, like that of a second Python.
    """
    load = ctypes.CDLL.__init__

    def load_library(library: ctypes.CDLL, name: Any, *args: Any, **kwargs: Any) -> None:
        load(library, name, *args, **kwargs)
        if name == f"{_FRAMEWORKS}Security.framework/Security":
            keychains = Path.home() / "Library" / "Keychains"
            keychains.mkdir(parents=True, exist_ok=True)
            library.double_open(os.fsencode(keychains), os.environb.get(b"MOCK_KEYCHAIN_APPLICATION", b"this-python"))

    ctypes.CDLL.__init__ = load_library


sysconfig.get_config_vars()  # they are in a module whose name contains the real platform
selectors.DefaultSelector = selectors.SelectSelector  # like kqueue, and unlike poll on macOS, it handles terminals
vars(select).pop("epoll")
macos.imitate_darwin()
for _name in sys.modules.keys() & {"shutil", "tempfile"}:  # they chose Linux's calls when they were imported
    importlib.reload(sys.modules[_name])
_hide_linux_functions()
_open_keychain_on_load()
del sys.modules["macos"]
