"""Records of what `fw push` has sent to which host: one private JSON file for each store and project.

They hold names and keyed fingerprints, and no values. The key is in the store (`keys`).
"""

from __future__ import annotations

import json
import os
from collections.abc import Mapping, Sequence
from hashlib import blake2b
from typing import Final, NamedTuple

from ..errors import CorruptError
from ..flow import Deadline, Flow
from ..model.home import records_directory
from ..model.stored_format import StoredFormat
from ..system.files.lock import FileLock, acquire
from ..system.files.private import make_private_directory, remove
from ..system.files.reading import read_trusted_file
from ..system.files.writing import write_atomically

FORMAT: Final = StoredFormat("the push record", 1)
_MAX_BYTES: Final = 1 << 24


class PushTarget(NamedTuple):
    """A destination, and the profile whose values it gets.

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


class PushedSecret(NamedTuple):
    """A secret as it was last sent.

    Attributes:
        stamp: the host's modification time or digest afterwards; ``None`` if it reports neither.
        origin: see `LocalValue.origin`.
    """

    fingerprint: str
    stamp: str | None
    origin: str


class PushRecord(NamedTuple):
    """The state of one target.

    Attributes:
        label: the target's name in messages.
        root: the checkout that last pushed, for commands that run outside of the project.
        is_complete: whether it gets every secret of the scope, or only those that were named with ``--only``.
    """

    target: PushTarget
    label: str
    root: str
    scope: str | None
    is_complete: bool
    secrets: Mapping[str, PushedSecret]


class PushRecords:
    """The records of one project."""

    def __init__(self, path: str) -> None:
        self._path = path

    @classmethod
    def locate(cls, store: str, service: str) -> PushRecords:
        """Return those of the project with this service; in a monorepo, that is the root's."""
        name = blake2b(service.encode(), digest_size=12).hexdigest()
        return cls(os.path.join(records_directory("pushes", store), f"{name}.json"))

    @classmethod
    def list_all(cls, store: str) -> list[PushRecords]:
        """Return those of every project."""
        directory = records_directory("pushes", store)
        names = sorted(os.listdir(directory)) if os.path.isdir(directory) else []
        return [cls(os.path.join(directory, name)) for name in names if name.endswith(".json")]

    def lock(self, deadline: Deadline) -> Flow[FileLock]:
        """Wait for other pushes of the project. Hold the lock from `read` until the last `save`."""
        directory = os.path.dirname(self._path)
        for each in (os.path.dirname(os.path.dirname(directory)), os.path.dirname(directory), directory):
            make_private_directory(each)
        busy = "another `fw push` is running for this project"
        return acquire(f"{self._path}.lock", deadline, busy_message=busy, hint="try again when it has finished")

    def read(self) -> list[PushRecord]:
        """Return the records, oldest target first.

        Raises:
            CorruptError, UnavailableError: the file is damaged, or a newer version wrote it.
        """
        if (raw := read_trusted_file(self._path, _MAX_BYTES)) is None:
            return []
        try:
            document = json.loads(raw)
            FORMAT.check_version(document["format"])
            return [
                PushRecord(
                    PushTarget(
                        row["host"], row["folder"], tuple(row["profiles"]), row["environment"], tuple(row["arguments"])
                    ),
                    row["label"],
                    row["root"],
                    row["scope"],
                    row["complete"],
                    {name: PushedSecret(**fields) for name, fields in row["secrets"].items()},
                )
                for row in document["targets"]
            ]
        except (ValueError, KeyError, TypeError, AttributeError):
            raise CorruptError(
                f"the push record {self._path} is damaged", hint="delete it, then run `fw push HOST --force` again"
            ) from None

    def save(self, record: PushRecord) -> None:
        """Add or replace a target's record. One without secrets is dropped."""
        records = {each.target: each for each in (*self.read(), record)}
        self._write([each for each in records.values() if each.secrets])

    def _write(self, records: Sequence[PushRecord]) -> None:
        if not records:
            remove(self._path)
            return
        rows = [
            {
                **each.target._asdict(),
                "label": each.label,
                "root": each.root,
                "scope": each.scope,
                "complete": each.is_complete,
                "secrets": {name: secret._asdict() for name, secret in each.secrets.items()},
            }
            for each in records
        ]
        write_atomically(self._path, json.dumps({"format": FORMAT.number, "targets": rows}, indent=1).encode(), 0o600)
