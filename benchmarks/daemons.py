"""`Keyring`: a private bus with its own GNOME Keyring, filled with as many entries as a case needs."""

from collections.abc import Sequence
from contextlib import ExitStack

from factorywager.addons.bench.scratch import make_entry_names, make_test_value
from harness.process import eventually
from harness.servers.bus import Bus
from harness.servers.gnome_keyring import GnomeKeyring
from harness.servers.raw_service import LOGIN, bun_attributes

SERVICE = "com.example.bench"  # not com.factorywager.bench, which belongs to the program itself

_MOST_WRITTEN = 100  # entries; see `Keyring`
# Entries.  The daemon's time to read and unlock a file grows with the square of them: 24 seconds for 10,000 in one
# file, and 3.5 seconds in ten; a search takes as long in both.
_MOST_IN_A_FILE = 1000


class Keyring:
    """An unlocked daemon with ``size`` entries of Bun's form.

    Few entries are written through the daemon, to its default collection.  Many are in further collections, keyring
    files without a password that the daemon reads when it starts, because the daemon rewrites the whole file for each
    entry it stores: ten thousand would take minutes.

    Raises:
        pytest.skip.Exception: a part is not installed.
    """

    def __init__(self, stack: ExitStack, size: int) -> None:
        bus = Bus()
        stack.callback(bus.stop)
        self.env = bus.env
        entries = [bun_attributes(SERVICE, name) for name in make_entry_names(size)]
        written = size <= _MOST_WRITTEN
        files = {} if written else _keyring_files(size)
        directory = bus.home / ".local/share/keyrings"
        directory.mkdir(0o700, parents=True, exist_ok=True)
        for name, text in files.items():
            (directory / f"{name}.keyring").write_text(text)
        daemon = GnomeKeyring(bus).start()
        stack.callback(daemon.stop)
        with daemon.raw() as raw:
            if written:
                for number, attributes in enumerate(entries):
                    raw.create(attributes, make_test_value(number).encode())
            else:
                lasts = [entries[-1], *entries[_MOST_IN_A_FILE - 1 :: _MOST_IN_A_FILE]]
                eventually(lambda: all(map(raw.search, lasts)), "the keyring files to be read")
                for name in files:
                    raw.unlock("", LOGIN.replace("login", name))


def _keyring_files(size: int) -> dict[str, str]:
    """The names and texts of the files that hold ``size`` entries."""
    entries = [(SERVICE, name, make_test_value(number)) for number, name in enumerate(make_entry_names(size))]
    parts = [entries[start : start + _MOST_IN_A_FILE] for start in range(0, size, _MOST_IN_A_FILE)]
    return {f"bench{at}": format_keyring_file(f"bench{at}", part) for at, part in enumerate(parts)}


def format_keyring_file(keyring: str, entries: Sequence[tuple[str, str, str]]) -> str:
    """GNOME Keyring's file format for a keyring without a password. An entry is a service, name and value."""
    parts = [f"[keyring]\ndisplay-name={keyring}\nctime=0\nmtime=0\nlock-on-idle=false\nlock-after=false\n"]
    for number, (service, name, secret) in enumerate(entries):
        item = f"display-name={service}/{name}\nsecret={secret}\nmtime=0\nctime=0\n"
        parts.append(f"[{number + 1}]\nitem-type=0\n{item}")
        for at, (key, value) in enumerate(bun_attributes(service, name).items()):
            parts.append(f"[{number + 1}:attribute{at}]\nname={key}\ntype=string\nvalue={value}\n")
    return "\n".join(parts)
