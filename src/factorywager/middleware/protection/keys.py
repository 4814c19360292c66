"""The records of protection keys: a public key, and its private key encrypted once for each way to unlock it.

Each record is one entry, named after its key, so a new key or a restored backup never overwrites another key.
"""

import json
import os
import time
from base64 import b64decode, b64encode
from collections.abc import Mapping, Sequence
from typing import TYPE_CHECKING, Final, NamedTuple, cast

from factorywager.errors import ArgumentValueError, AuthenticationError, CorruptError
from factorywager.formats.age.file import decrypt, encrypt
from factorywager.formats.age.keys import SECRET_PREFIX, Identity, PrivateKey, PublicKey, Recipient, decode_age_key
from factorywager.model import Ref, Secret
from factorywager.model.ref import PROTECTION_SERVICE
from factorywager.model.stored_format import StoredFormat

from .envelope import identify_key

if TYPE_CHECKING:
    from factorywager.flow import Flow
    from factorywager.stores.abilities import Lists
    from factorywager.stores.store import Store, Terms

FORMAT: Final = StoredFormat("the key for protected secrets", 1)

PASSPHRASE: Final = "passphrase"  # noqa: S105 - not a secret
RECOVERY_SHEET: Final = "sheet"
PLUGIN: Final = "plugin"
IDENTITY: Final = "identity"

_RESTORE_HINT: Final = "restore it with `fw store restore FILE`, or delete the protected secrets and store new values"


class UnlockOption(NamedTuple):
    """One way to unlock a key.

    Attributes:
        kind: `PASSPHRASE`, `RECOVERY_SHEET`, `PLUGIN`, or `IDENTITY` for an age or SSH key file.
        file: the private key, as an age file.
        details: what else unlocking needs, such as a plugin's path; never a secret.
    """

    kind: str
    file: bytes
    details: Mapping[str, str]

    @classmethod
    def create(cls, kind: str, key: PrivateKey, recipient: Recipient, **details: str) -> UnlockOption:
        return cls(kind, encrypt(f"{key}\n".encode(), [recipient]), details)


class KeyRecord(NamedTuple):
    """A protection key.

    Attributes:
        created: in seconds since 1970; the newest key encrypts newly protected secrets.
        retired: the private keys that this one replaced, by ID, each as an age file encrypted to this key. Previous
            versions and undo records may still need them.
        pinentry: the absolute path of the pinentry program, if one was found at setup.
    """

    public: PublicKey
    created: int
    unlock_options: Sequence[UnlockOption]
    retired: Mapping[str, bytes]
    pinentry: str | None = None

    @classmethod
    def create(
        cls,
        key: PrivateKey,
        options: Sequence[UnlockOption],
        retired: Sequence[PrivateKey] = (),
        pinentry: str | None = None,
    ) -> KeyRecord:
        files = {identify_key(old.public): encrypt(f"{old}\n".encode(), [key.public]) for old in retired}
        return cls(key.public, int(time.time()), options, files, pinentry)

    @property
    def key_id(self) -> str:
        return identify_key(self.public)

    @property
    def ref(self) -> Ref:
        return Ref(PROTECTION_SERVICE, f"key-{self.key_id}")

    def unlock(self, option: UnlockOption, identities: Sequence[Identity]) -> PrivateKey:
        """Return the private key.

        Raises:
            AuthenticationError: these identities do not open this way.
            CorruptError: the record is damaged.
        """
        return self.check_key(decrypt(option.file, identities))

    def check_key(self, text: bytes) -> PrivateKey:
        """Return the private key in a decrypted `UnlockOption.file`, if it is this record's."""
        key = _parse_key(text)
        if key.public != self.public:
            raise _make_damaged_error()
        return key

    def list_keys(self, key: PrivateKey) -> dict[str, PrivateKey]:
        """Return the unlocked key and those that it replaced, by ID."""
        try:
            keys = {key_id: _parse_key(decrypt(file, [key])) for key_id, file in self.retired.items()}
        except AuthenticationError:
            raise _make_damaged_error() from None
        return keys | {self.key_id: key}

    def encode(self) -> Secret:
        document = {
            "format": FORMAT.number,
            "public": str(self.public),
            "created": self.created,
            "ways": [
                {"kind": option.kind, "file": b64encode(option.file).decode(), **option.details}
                for option in self.unlock_options
            ],
            "retired": {key_id: b64encode(file).decode() for key_id, file in self.retired.items()},
            "pinentry": self.pinentry,
        }
        return Secret(json.dumps(document, separators=(",", ":")))

    @classmethod
    def decode(cls, name: str, stored: Secret) -> KeyRecord:
        """Decode the key record that is stored under ``name``.

        Raises:
            UnavailableError: a newer version wrote the record.
            CorruptError: the record is damaged.
        """
        try:
            document = json.loads(stored.reveal())
            FORMAT.check_version(document["format"])
            options = [
                UnlockOption(
                    option.pop("kind"),
                    b64decode(option.pop("file"), validate=True),
                    {k: str(v) for k, v in option.items()},
                )
                for option in document["ways"]
            ]
            retired = {key_id: b64decode(file, validate=True) for key_id, file in document["retired"].items()}
            public = PublicKey(decode_age_key("age", document["public"]))
            pinentry = document["pinentry"] and os.fspath(document["pinentry"])
            record = cls(public, int(document["created"]), options, retired, pinentry)
        except ValueError, TypeError, KeyError, AttributeError, OverflowError, CorruptError:
            raise _make_damaged_error() from None

        if record.ref.name != name or not options:
            raise _make_damaged_error()
        return record


class KeyRecords(NamedTuple):
    """The keys of one store.

    Attributes:
        active: the oldest first. There are several only after restoring another machine's backup.
        replaced: records that an interrupted ``--rekey`` or an older backup left behind.
        damaged: the names of records that cannot be read.
    """

    active: Sequence[KeyRecord]
    replaced: Sequence[KeyRecord]
    damaged: Sequence[str]

    def find(self, key_id: str | None = None) -> KeyRecord:
        """Return the record that has this key; by default the newest.

        Raises:
            CorruptError: it is missing or damaged.
            ArgumentValueError: no ID was given, and nothing was ever protected in this store.
        """
        for record in reversed(self.active):
            if key_id in (None, record.key_id, *record.retired):
                return record
        if self.damaged:
            raise _make_damaged_error()
        if key_id is None:
            raise ArgumentValueError(
                "this store has no key for protected secrets", hint="run `fw protect NAME` to create one"
            )
        raise CorruptError("the key for protected secrets is missing", hint=_RESTORE_HINT)


def read_records(store: Store, terms: Terms) -> Flow[KeyRecords]:
    if not hasattr(store, "list"):
        return KeyRecords([], [], [])

    infos = yield from cast("Lists", store).list(PROTECTION_SERVICE, terms)
    records, damaged = [], []
    for info in infos:
        try:
            stored = yield from store.get(Ref(PROTECTION_SERVICE, info.name), terms)
            if stored is not None:
                records.append(KeyRecord.decode(info.name, stored))
        except CorruptError:
            damaged.append(info.name)

    records.sort(key=lambda record: (record.created, record.key_id))
    retired = {key_id for record in records for key_id in record.retired}
    return KeyRecords(
        [record for record in records if record.key_id not in retired],
        [record for record in records if record.key_id in retired],
        damaged,
    )


def _parse_key(text: bytes) -> PrivateKey:
    try:
        return PrivateKey(decode_age_key(SECRET_PREFIX.lower(), text.decode().strip()))
    except ValueError:
        raise _make_damaged_error() from None


def _make_damaged_error() -> CorruptError:
    return CorruptError("the key for protected secrets is damaged", hint=_RESTORE_HINT)
