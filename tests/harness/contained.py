"""`harness.brokered`, where a contained command lacks one layer of what is around it.

``python -m harness.contained LAYER PLACES COMMAND…``: LAYER is a key of `WITHOUT`.  First this process gets what its
command must not have: a key in a session keyring of its own, and the file OUTSIDE as descriptor 9.
"""

import os
import sys
from collections.abc import Callable

from factorywager.addons import sandbox
from factorywager.addons.sandbox import private_network
from factorywager.system import keyctl, launch

from .brokered import main

KEY = b"factorywager-made-up-key"


def _apart(option: str) -> Callable[[], None]:
    def change() -> None:
        sandbox._ISOLATION_OPTIONS = tuple(each for each in sandbox._ISOLATION_OPTIONS if each != option)

    return change


def _entering(change: str) -> Callable[[], None]:
    """Have the process that enters the network do so in another way."""

    def replace() -> None:
        begin, _, _ = private_network.CODE.partition("from ")
        private_network.CODE = (
            f"{begin}from factorywager.addons.sandbox import private_network as it; {change}; it.enter()"
        )

    return replace


def _view() -> None:
    sandbox.list_system_mounts = lambda: ["--bind", "/", "/", "--proc", "/proc", "--dev", "/dev"]
    add = sandbox.Mounts.add  # every link is there now, and bubblewrap 0.8 fails to create one that exists
    sandbox.Mounts.add = lambda self, path, mount: mount[0] == "--symlink" or add(self, path, mount)


def _covers() -> None:
    sandbox.Mounts.cover = sandbox.Mounts.pin_link = lambda *_: None


def _environment() -> None:
    variables = {"MADE_UP_KEY": os.environ["MADE_UP_KEY"]}
    _entering(
        "spawn = it.os.posix_spawn; it.os.posix_spawn = "
        f"lambda path, words, _, **more: spawn(path, words, {variables}, **more)"
    )()


def _keyring() -> None:
    launch.join_new_session_keyring = lambda **_: None
    _entering(
        "from factorywager.system import launch; it.drop_inherited_state = launch.drop_inherited_state = "
        "lambda **_: None"
    )()


WITHOUT: dict[str, Callable[[], None]] = {
    "none": lambda: None,
    "network": _entering(
        "setns = it.os.setns; it.os.setns = lambda namespace: namespace == int(sys.argv[2]) or setns(namespace)"
    ),
    "view": _view,
    "covers": _covers,
    "processes": _apart("--unshare-pid"),
    "queues": _apart("--unshare-ipc"),
    "keyring": _keyring,
    "descriptors": _entering("it.os.closerange = lambda *_: None"),
    "environment": _environment,
}

if __name__ == "__main__":
    keyctl.join_new_session_keyring(link_user_keyring=False)
    keyctl.add_key(b"user", KEY, b"made-up", 7, keyctl.SESSION)
    os.dup2(os.open(os.environ["OUTSIDE"], os.O_RDONLY), 9)
    WITHOUT[sys.argv.pop(1)]()
    main()
