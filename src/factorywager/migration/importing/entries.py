"""`Entries`: the store's entries for the variables of one folder."""

from __future__ import annotations

import re
from collections.abc import Sequence
from contextlib import suppress
from typing import TYPE_CHECKING

from ...errors import CorruptError
from ...formats.found import Found
from ...model import Ref, standard_names
from ...model.reference import is_reference, parse
from ...model.secret import is_protected
from ...project import other_names
from ...project.dotenv.lines import name_shadowed_entry

if TYPE_CHECKING:
    from ...flow import Flow
    from ...operations import Operations
    from ...project.dotenv.layout import DotenvFile
    from .targets import Target


class Entries:
    """Names entries, so that no two variables share one, and reads those of earlier imports."""

    def __init__(self, operations: Operations, target: Target) -> None:
        self._operations = operations
        self._target = target
        self._names = {name: each.entry for name, each in target.declarations.items()}
        self._claims: dict[tuple[str, str], tuple[str, str]] = {}
        self.decrypted: set[str] = set()  # the protected entries that `read_earlier` has returned

    def name_all(self, service: str, founds: Sequence[Found], file: DotenvFile) -> Flow[None]:
        """Choose the entries of these values, and of the lines that an earlier import left in their file."""
        texts = {line.name: line.text for line in file.lines.values() if line.form != "value" and not line.is_shadowed}
        texts |= {found.key: found.value for found in founds}
        new = [name for name in texts if name not in self._names]
        former = yield from other_names.named_then(self._operations, service, new)  # of version 1.3.8
        spelled = yield from other_names.select_own_spellings(self._operations, service, new)
        former = {name: name for name in spelled} | former
        taken = set(self._names.values())
        for name in new:
            entry = _find_entry(texts[name], service) or former.get(name) or standard_names.name_of(service, name)
            self._names[name] = name if entry in taken else entry
            taken.add(self._names[name])

    def get_name(self, name: str) -> str:
        """The entry of a variable."""
        return self._names[name]

    def claim(self, service: str, entry: str, value: str, file: str) -> str | None:
        """Reserve an entry for a file's value; returns why that is not possible, as a clause."""
        other, owner = self._claims.setdefault((service, entry), (value, file))
        return None if other == value else f"{owner} sets it to a different value; import each file from its own folder"

    def read_earlier(
        self, service: str, file: DotenvFile, texts: Sequence[bytes]
    ) -> Flow[dict[str, tuple[Found, str]]]:
        """The stored value and the entry of each comment or reference in a file, as far as the store has them.

        Those of a manifest without ``[dotenv]`` stay as they are. So do protected ones, unless another value is
        built from them; that needs a prompt.

        Args:
            texts: of all files in the folder.
        """
        target = self._target
        governed, own = set(target.table.variables), target.written.get("secrets", {})
        entries = {
            name: name_shadowed_entry(self._names[name]) if line.is_shadowed else self._names[name]
            for name, line in file.lines.items()
            if line.form != "value" and name in self._names and (name in governed or name not in own)
        }
        held = (yield from self._operations.stored().get_many(service, list(entries.values()))) if entries else {}
        for name, entry in entries.items():
            if entry in held and is_protected(held[entry]):
                stored = held.pop(entry)
                if any(re.search(rb"\$\{?%s\b" % re.escape(name.encode()), text) for text in texts):
                    held[entry] = yield from self._operations.decrypt(Ref(service, entry), stored)
                    self.decrypted.add(entry)
        found = {name: (Found(name, held[entry].reveal()), entry) for name, entry in entries.items() if entry in held}
        for value in held.values():
            value.wipe()
        return found


def _find_entry(text: str, service: str) -> str | None:
    """The entry to which a text refers, if it is one of this service."""
    with suppress(CorruptError):
        if is_reference(text) and (ref := parse(text).ref).service == service:
            return ref.name
    return None
