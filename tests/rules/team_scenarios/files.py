"""Read team files without `fw`, as somebody could who has a key and the reference's description of the format."""

import functools
import json
from base64 import b64decode
from typing import NamedTuple

import pyrage
from cryptography.exceptions import InvalidTag
from cryptography.hazmat.primitives.ciphers.aead import AESGCM

DEVELOPMENT = "default"
PRODUCTION = "production"
PROFILES = {"local.shop": DEVELOPMENT, "local.shop/production": PRODUCTION}  # by service


class Entry(NamedTuple):
    """A variable in one profile."""

    profile: str
    name: str

    @property
    def words(self):
        return [self.name, *select_profile(self.profile)]

    def __str__(self):
        return f"{self.name} ({self.profile})"


class Line(NamedTuple):
    """A secret's line in a team file."""

    entry: Entry
    file: str
    identity: str
    replaces: tuple[str, ...]
    sealed: bytes
    header: bytes


def select_profile(profile):
    return [] if profile == DEVELOPMENT else ["--profile", profile]


def find_entry(service, name):
    return Entry(PROFILES[service], spell_as_variable(name))


def spell_as_variable(text):
    """A secret that is not declared is shown under its stored name."""
    return text.upper().replace("-", "_")


def read_team_files(folder):
    return {path.name: path.read_bytes() for path in sorted(folder.glob("*.team"))}


class Keys:
    """What each person can decrypt, if they keep every team key that they have ever been given."""

    def __init__(self):
        self._identities = {}
        self._envelopes = set()
        self._holders = {}  # by team key

    def add_person(self, name, private_key):
        self._identities[name] = pyrage.x25519.Identity.from_str(private_key.strip())

    def read_lines(self, files):
        """Try everybody's key on these files, and return their secrets' lines."""
        lines = []
        for name, text in files.items():
            for row in text.splitlines():
                fields = json.loads(row) if row.startswith(b"{") else {}
                if "keys" in fields:
                    self._open_envelope(b64decode(fields["keys"]))
                elif fields.get("service") in PROFILES:
                    lines.append(_parse_line(name, fields))
        return lines

    def decrypt(self, line):
        """Return the line's value, which is ``None`` for a deletion, and the names of those who can read it."""
        for key, holders in self._holders.items():
            value = _decrypt(line, key)
            if value is not None:
                return value or None, holders
        raise AssertionError(f"nobody can decrypt {line.entry} in {line.file}")

    def _open_envelope(self, envelope):
        if envelope in self._envelopes:
            return
        self._envelopes.add(envelope)
        for name, identity in self._identities.items():
            try:
                keys = pyrage.decrypt(envelope, [identity]).decode().split()
            except pyrage.DecryptError:
                continue
            for key in keys:
                self._holders.setdefault(bytes.fromhex(key), set()).add(name)


def _parse_line(file, fields):
    sealed = b64decode(fields.pop("sealed"))
    header = json.dumps(fields, separators=(",", ":")).encode()
    entry = find_entry(fields["service"], fields["name"])
    return Line(entry, file, fields["identity"], tuple(fields["replaces"]), sealed, header)


@functools.lru_cache(maxsize=10_000)
def _decrypt(line, key):
    try:
        padded = AESGCM(key).decrypt(line.sealed[:12], line.sealed[12:], line.header)
    except InvalidTag:
        return None
    return padded.rstrip(b"\0")[:-1].decode()
