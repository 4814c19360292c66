"""Records of what `fw push` has sent to which host: one private JSON file for each store and project.

They hold names and keyed fingerprints, and no values. The key is in the store (`keys`). A second repository with the
same service gets a file of its own, because earlier versions push to every target in the first one.

A file is ``{"format", "targets", "skipped_targets"}``. The last lists the targets where every secret was skipped, which
``--check`` and a push without a host ignore. A record without ``repository`` whose ``root`` is gone belongs to the
service's owner, or else to the next repository that pushes.
"""

import json
import os
from collections.abc import Callable, Collection, Mapping, Sequence
from hashlib import blake2b
from typing import Any, Final, NamedTuple

from factorywager.errors import CorruptError
from factorywager.flow import Deadline, Flow
from factorywager.model import Ref
from factorywager.model.home import records_directory
from factorywager.model.stored_format import StoredFormat
from factorywager.system.files.lock import FileLock, acquire
from factorywager.system.files.private import make_private_directory, remove
from factorywager.system.files.reading import read_trusted_file
from factorywager.system.files.writing import write_atomically

FORMAT: Final = StoredFormat("the push record", 1)
UNKNOWN: Final = ""  # a fingerprint that matches no value
_MAX_BYTES: Final = 1 << 24


class PushTarget(NamedTuple):
    """How the user named a place on a host, and the profile whose values it gets.

    Attributes:
        folder: where the host's CLI runs, relative to the project's root, so that all worktrees share the target.
        profiles: the active ones, weakest first.
        environment: Vercel's; empty for other hosts.
        arguments: added to each call of the CLI; for the host ``command``, the whole command.
    """

    host: str
    folder: str
    profiles: tuple[str, ...]
    environment: str
    arguments: tuple[str, ...]


class Destination(NamedTuple):
    """The place that a target leads to: a repository, project, Worker or app, and its environment.

    Attributes:
        name: for messages, starting with the host: ``Cloudflare Worker shop``.
        address: what identifies it. A part that cannot always be known, such as an account, may be missing.
    """

    name: str
    address: Mapping[str, str]

    def is_same(self, other: Destination | None) -> bool:
        """Whether two destinations of one host agree in each part that both know. ``X_id`` overrides ``X``."""
        if other is None:
            return False
        shared = self.address.keys() & other.address.keys()
        return all(self.address[key] == other.address[key] for key in shared if f"{key}_id" not in shared)


class PushedLines(NamedTuple):
    """The dotenv lines that a pushed value was built from.

    Attributes:
        root: the checkout that pushed them.
        files: the profile's dotenv files that it had, relative to it.
        fingerprints: by variable; empty if they are unknown.
    """

    root: str
    files: Sequence[str]
    fingerprints: Mapping[str, str]


class PushedSecret(NamedTuple):
    """A secret as it was last sent.

    Attributes:
        fingerprint: `UNKNOWN` if a write was not confirmed, so that the host may have either value.
        stamp: the host's modification time or digest afterwards; ``None`` if it reports neither.
        origin: see `LocalValue.origin`.
        lines: stored beside the secrets, since 1.5.0 rejects unknown keys in them. It drops these.
    """

    fingerprint: str
    stamp: str | None
    origin: str
    lines: PushedLines | None = None

    @property
    def is_attempt(self) -> bool:
        """Whether the host was not seen after a write began, so that any stamp may be that write's."""
        return self.fingerprint == UNKNOWN and self.stamp is None


class PushRecord(NamedTuple):
    """The state of one target.

    Attributes:
        label: the target's name in messages.
        root: the checkout that last pushed, for commands that run outside of the project.
        is_complete: whether it gets every secret of the scope, or only those that were named with ``--only``.
        repository: see `identify_repository`; earlier versions do not write it, and drop it.
        destination: likewise. It is also ``None`` for a new target, until the host has been asked.
        entries: for each variable, the entries that the host's value may be made of. Earlier versions drop it too.
        skipped: the origin of each variable of which a push found another value on the host, and left it there.
    """

    target: PushTarget
    label: str
    root: str
    scope: str | None
    is_complete: bool
    secrets: Mapping[str, PushedSecret]
    repository: dict[str, Any] | None = None
    destination: Destination | None = None
    entries: Mapping[str, Collection[Ref]] = frozendict()
    skipped: Mapping[str, str] = frozendict()

    @property
    def deployed(self) -> dict[str, PushedSecret]:
        """The pushed secrets and the skipped ones, which may have any value."""
        return {**self.secrets, **{name: PushedSecret(UNKNOWN, None, origin) for name, origin in self.skipped.items()}}


class PushRecords:
    """The records of one project.

    Args:
        is_own: whether a record is this repository's. The others are never returned by `read`, nor changed.
    """

    def __init__(self, path: str, is_own: Callable[[PushRecord], bool] = lambda _: True) -> None:
        self._path = path
        self._is_own = is_own
        self._saved: dict[str, list[PushRecord]] = {}  # by path; nobody else writes while the lock is held

    def has_changed_since(self, timestamp: float) -> bool:
        """Whether any of the records was written after this time, in seconds since 1970."""
        return os.path.exists(self._path) and os.path.getmtime(self._path) > timestamp

    @classmethod
    def locate(cls, store: str, service: str, is_own: Callable[[PushRecord], bool] = lambda _: True) -> PushRecords:
        """Return the records of the project with this service; in a monorepo, that is the root's."""
        name = blake2b(service.encode(), digest_size=12).hexdigest()
        return cls(os.path.join(records_directory("pushes", store), f"{name}.json"), is_own)

    @classmethod
    def list_all(cls, store: str) -> list[PushRecords]:
        """Return the records of every service, each with all its repositories."""
        directory = records_directory("pushes", store)
        stems = {name.removesuffix(".json").partition("-")[0] for name in _list_files(directory)}
        return [cls(os.path.join(directory, f"{stem}.json")) for stem in sorted(stems)]

    def lock(self, deadline: Deadline, on_wait: Callable[[], None]) -> Flow[FileLock]:
        """Wait for other pushes of the project. Hold the lock from `read` until the last `save`."""
        directory = os.path.dirname(self._path)
        for level in (os.path.dirname(os.path.dirname(directory)), os.path.dirname(directory), directory):
            make_private_directory(level)
        self._saved = {}
        busy = "another `fw push` or `fw rotate` is pushing this project's secrets"
        hint = "answer its question or let it finish, then try again"
        return acquire(f"{self._path}.lock", deadline, busy_message=busy, hint=hint, on_wait=on_wait)

    def read(self) -> list[PushRecord]:
        """Return the records of the targets that have got a secret, oldest first."""
        return [record for record in self.read_all() if record.secrets]

    def read_all(self) -> list[PushRecord]:
        """Like `read`, with the targets where every secret was skipped.

        Raises:
            CorruptError, UnavailableError: a file is damaged, or a newer version wrote it.
        """
        return [record for path in self._list_paths() for record in _read_file(path) if self._is_own(record)]

    def read_others(self) -> list[PushRecord]:
        """Like `read`, for the other repositories with this service."""
        return [record for path in self._list_paths() for record in _read_file(path) if not self._is_own(record)]

    def save(self, record: PushRecord) -> None:
        """Add or replace a target's record. One without pushed or skipped secrets is dropped."""
        files = self._saved or {path: _read_file(path) for path in self._list_paths()}
        path, index = self._find_place(files, record)
        before = files.get(path, [])
        after = [*before[:index], record, *before[index + 1 :]]
        _write_file(path, after)
        self._saved = {**files, path: [saved for saved in after if saved.secrets or saved.skipped]}

    def _find_place(self, files: Mapping[str, Sequence[PushRecord]], record: PushRecord) -> tuple[str, int]:
        """Return the file and the position that a target's record has, or would get."""
        for path, records in files.items():
            for index, saved in enumerate(records):
                if saved.target == record.target and self._is_own(saved):
                    return path, index
        usable = [path for path, records in files.items() if all(map(self._is_own, records))]
        path = max(usable, key=lambda candidate: len(files[candidate]), default=None) or self._name_new_file()
        return path, len(files.get(path, ()))

    def _list_paths(self) -> list[str]:
        directory, name = os.path.split(self._path)
        prefix = f"{name.removesuffix('.json')}-"
        further = [
            os.path.join(directory, filename) for filename in _list_files(directory) if filename.startswith(prefix)
        ]
        return [self._path, *further]

    def _name_new_file(self) -> str:
        return f"{self._path.removesuffix('.json')}-{os.urandom(4).hex()}.json"


def _list_files(directory: str) -> list[str]:
    names = os.listdir(directory) if os.path.isdir(directory) else []
    return sorted(name for name in names if name.endswith(".json"))


def _read_file(path: str) -> list[PushRecord]:
    if (raw := read_trusted_file(path, _MAX_BYTES)) is None:
        return []

    try:
        document = json.loads(raw)
        FORMAT.check_version(document["format"])
        return [
            PushRecord(
                PushTarget(
                    row["host"], row["folder"], tuple(row["profiles"]), row["environment"], tuple(row["arguments"])
                ),
                label=row["label"],
                root=row["root"],
                scope=row["scope"],
                is_complete=row["complete"],
                secrets={
                    name: PushedSecret(**fields, lines=_decode_lines(row.get("lines", {}).get(name)))
                    for name, fields in row["secrets"].items()
                },
                repository=_decode_repository(row.get("repository")),
                destination=_decode_destination(row.get("destination")),
                entries={name: [Ref(*ref) for ref in refs] for name, refs in row.get("entries", {}).items()},
                skipped={name: str(origin) for name, origin in row.get("skipped", {}).items()},
            )
            for row in (*document["targets"], *document.get("skipped_targets", ()))
        ]
    except ValueError, KeyError, TypeError, AttributeError:
        raise CorruptError(
            f"the push record {path} is damaged", hint="delete it, then run `fw push HOST --force` again"
        ) from None


def _decode_lines(fields: Any) -> PushedLines | None:
    if fields is None:
        return None
    fingerprints = {name: str(fingerprint) for name, fingerprint in fields["fingerprints"].items()}
    return PushedLines(str(fields["root"]), [str(path) for path in fields["files"]], fingerprints)


def _encode_secrets(secrets: Mapping[str, PushedSecret]) -> dict[str, Any]:
    entries = {
        name: {"fingerprint": secret.fingerprint, "stamp": secret.stamp, "origin": secret.origin}
        for name, secret in secrets.items()
    }
    lines = {name: secret.lines._asdict() for name, secret in secrets.items() if secret.lines}
    return {"secrets": entries, "lines": lines} if lines else {"secrets": entries}


def _decode_repository(fields: Any) -> dict[str, Any] | None:
    if fields is None:
        return None
    return {
        "checkouts": {path: [str(birth), time] for path, (birth, time) in fields["checkouts"].items()},
        "commits": [str(commit) for commit in fields["commits"]],
        "remotes": [str(remote) for remote in fields["remotes"]],
    }


def _decode_destination(fields: Any) -> Destination | None:
    if fields is None:
        return None
    return Destination(str(fields["name"]), {key: str(part) for key, part in fields["address"].items()})


def _write_file(path: str, records: Sequence[PushRecord]) -> None:
    rows = [
        {
            **record.target._asdict(),
            "label": record.label,
            "root": record.root,
            "scope": record.scope,
            "complete": record.is_complete,
            **_encode_secrets(record.secrets),
            **({} if record.repository is None else {"repository": record.repository}),
            **({} if record.destination is None else {"destination": record.destination._asdict()}),
            "entries": {name: sorted(record.entries[name]) for name in record.deployed if name in record.entries},
            **({"skipped": dict(record.skipped)} if record.skipped else {}),
        }
        for record in records
        if record.secrets or record.skipped
    ]

    document = {"format": FORMAT.number, "targets": [row for row in rows if row["secrets"]]}
    if unused := [row for row in rows if not row["secrets"]]:  # earlier versions would start pushing to them
        document["skipped_targets"] = unused

    if rows:
        write_atomically(path, json.dumps(document, indent=1).encode(), 0o600)
    else:
        remove(path)
