"""`StoredLogins`: the credentials that an undo writes back into a tool's files."""

from collections.abc import Collection, Mapping
from dataclasses import dataclass, field
from typing import TYPE_CHECKING

from factorywager.errors import CorruptError, LockedError
from factorywager.flow import Flow
from factorywager.model import Ref
from factorywager.model.ref import HELPERS_SERVICE, describe_store
from factorywager.operations.tool_credentials import rank_entries
lazy from factorywager.addons.integrations.passwords import Passwords
lazy from factorywager.operations.follow import follow

if TYPE_CHECKING:
    from factorywager.operations import Operations

type Entry = tuple[str, str]  # service and name


@dataclass
class StoredLogins:
    """Reads a credential only when the undo needs it, because a protected one prompts.

    Attributes:
        operations: on the store; without them, there are only the ``values``.
        values: those that were read.
        moved: the entries that `integrate` took out of the files; ``None`` if no journal tells.
        changed: the files that it changed, according to the journals.
        originals: the files before that, which only the journals of 1.4.0 and earlier have.
        is_partial: whether the setup for entries that are not in ``moved`` belongs to other files.
        omitted: the reason for each credential that was not written back.
    """

    environment: Mapping[str, str]
    operations: Operations | None = None
    values: dict[Entry, str] = field(default_factory=dict, repr=False)
    moved: Collection[Entry] | None = None
    changed: Collection[str] = ()
    originals: Mapping[str, str] = field(default_factory=dict, repr=False)
    is_partial: bool = False
    omitted: dict[Entry, str] = field(default_factory=dict)

    def list_names(self, tool: str) -> Flow[list[str]]:
        """Return the names of a tool's entries, in the order in which its helper prefers them."""
        if self.operations is None:
            return [name for service, name in self.values if service == HELPERS_SERVICE and name.startswith(f"{tool}:")]
        infos = yield from self.operations.list(HELPERS_SERVICE)
        return [entry.name for entry in rank_entries(tool, infos)]

    def read(self, name: str, service: str = HELPERS_SERVICE, *, multiline: bool = False) -> Flow[str | None]:
        """Return a value for the caller to write back, or ``None`` after noting why there is none."""
        entry = (service, name)
        if entry not in self.values and entry not in self.omitted and self.operations is not None:
            if service == HELPERS_SERVICE and not self.values and not self.omitted:
                # One prompt unlocks all of the tool's entries, and lists them.
                names = yield from self.list_names(name.partition(":")[0])
                self.operations.unlocker.expected_refs += [Ref(HELPERS_SERVICE, tool_name) for tool_name in names]

            try:
                value = yield from read_stored_value(self.operations, entry)
            except CorruptError:
                self.omit(name, "its value is not valid text", service)
            except LockedError as error:
                if not error.is_protected:
                    raise
                self.omit(name, "it is protected, and was not unlocked", service)
            else:
                if value is not None:
                    self.values[entry] = value
                elif service == HELPERS_SERVICE or entry in (self.moved or ()):
                    # Other missing entries are not reported, because most URLs with a user have no password.
                    self.omit(name, f"it is not in {describe_store(self.operations.name)}", service)

        if not multiline and {*self.values.get(entry, "")} & {"\r", "\n"}:
            self.omit(name, "its value has multiple lines", service)
        return self.values.get(entry)

    def omit(self, name: str, reason: str, service: str = HELPERS_SERVICE) -> None:
        self.values.pop((service, name), None)
        self.omitted[service, name] = reason

    def was_moved(self, name: str, service: str = HELPERS_SERVICE) -> bool:
        """Whether a journal says that the credential was in the tool's files."""
        return (service, name) in (self.moved or ())

    def may_have_moved(self, name: str, service: str = HELPERS_SERVICE) -> bool:
        return self.moved is None or self.was_moved(name, service)

    def was_elsewhere(self, name: str, path: str) -> bool:
        """Whether the credential came from another of the tool's files than this one."""
        return self.was_moved(name) and path not in self.changed


def read_stored_value(operations: Operations, entry: Entry) -> Flow[str | None]:
    """Return what a tool gets for an entry, which may refer to another one."""
    if entry[0] != HELPERS_SERVICE:
        return (yield from Passwords(operations).get(*entry))
    value = yield from operations.get(Ref(*entry))
    return None if value is None else operations.text(entry, (yield from follow(operations, value)))
