"""`CommandStore`: runs a password manager's own command for every entry; `ListingStore`: one that can list them too."""

import builtins
import re
from collections.abc import Sequence
from typing import Final

from factorywager.errors import ArgumentValueError, PlatformError
from factorywager.flow import Flow
from factorywager.model import Info, Ref, Secret
from factorywager.model.settings import DEFAULT_SERVICE
from factorywager.stores.programs import run_store_command
from factorywager.stores.store import Options, Terms
from factorywager.system.files.descriptor import add_line_ending, find_value_span
from factorywager.system.processes import ProcessResult

from .config import StoreCommands


class CommandStore:
    """A store that runs an external program. The program has no terminal, and its error output is never shown, because
    it may contain a value.

    Args:
        name: what its user has called it.
    """

    lasting = True

    def __init__(self, name: str, commands: StoreCommands) -> None:
        self.name = name
        self._commands = commands

    def get(self, ref: Ref, terms: Terms) -> Flow[Secret | None]:
        entry = self._commands.format_entry(ref)
        if entry is None:
            return None
        done = yield from self._run(self._commands.argv(self._commands.get, ref, entry), terms)
        is_tree = None if done is None else _is_folder_tree(done.output, entry)
        if is_tree is not None and not (yield from self._is_listed(ref, terms, default=not is_tree)):
            return None  # `pass show` prints what is in a folder
        # strip the trailing newline, which programs print and `set` also writes
        return None if done is None else Secret(done.output[slice(*find_value_span(done.output, len(done.output)))])

    def set(self, ref: Ref, value: Secret, terms: Terms, options: Options) -> Flow[None]:
        argv = self._build_write_command("set", self._commands.set, ref)
        with value.bytes as view:
            stdin = add_line_ending(bytes(view))
        if (yield from self._run(argv, terms, stdin)) is None:
            raise PlatformError(
                "the store's `set` command reported that the secret was not found", hint=_RUN_MANUALLY_HINT
            )

    def delete(self, ref: Ref, terms: Terms) -> Flow[bool]:
        if self._commands.format_entry(ref) is None:
            return False
        argv = self._build_write_command("delete", self._commands.delete, ref)
        # `pass rm` succeeds for a folder, too, and deletes nothing
        if not (yield from self._is_listed(ref, terms, default=True)) and (yield from self.get(ref, terms)) is None:
            return False
        return (yield from self._run(argv, terms)) is not None

    def close(self) -> None:
        """Nothing stays open."""

    def _is_listed(self, ref: Ref, terms: Terms, *, default: bool) -> Flow[bool]:
        """Return whether the program lists an entry, or ``unless`` if it has no ``list`` command."""
        if self._commands.list is None:
            return default
        lines = yield from self._read_list(terms)
        return any(self._commands.parse_list_line(line, ref.service) == ref for line in lines)

    def _read_list(self, terms: Terms) -> Flow[Sequence[str]]:
        """The lines of the program's list."""
        done = yield from self._run(self._commands.list or (), terms)
        return [] if done is None else done.output.decode(errors="replace").splitlines()

    def _build_write_command(self, key: str, command: Sequence[str] | None, ref: Ref) -> Sequence[str]:
        if command is None:
            raise ArgumentValueError(
                f"the {self.name} store has no `{key}` command",
                hint=f"add `{key}` to the [{self.name}] table in stores.toml",
            )
        entry = self._commands.format_entry(ref)
        if entry is None:
            raise PlatformError(
                "the store's command would mistake this service and name for another secret or for an option",
                hint="use names that contain no newlines, do not start with -, and do not contain the separator used "
                "in stores.toml",
            )
        return self._commands.argv(command, ref, entry)

    def _run(self, argv: Sequence[str], terms: Terms, given: bytes | None = None) -> Flow[ProcessResult | None]:
        """Run a command to its end; ``None`` if there is no such entry."""
        done = yield from run_store_command(argv, terms.deadline, given)
        if not done.status:
            return done
        missing = self._commands.missing
        if missing is not None and missing.casefold() in done.error_line.casefold():
            return None
        raise PlatformError(f"{argv[0]} exited with status {done.status}", hint=_RUN_MANUALLY_HINT)


def _is_folder_tree(output: bytes, entry: str) -> bool | None:
    """Return ``True`` if the output is a folder's tree listing, ``False`` if it might be, and ``None`` if not."""
    first, _, rest = _COLOUR.sub(b"", output).partition(b"\n")
    if rest:
        return True if _BRANCH.match(rest) else None
    return False if first.rstrip(b"/") == entry.encode() else None  # an empty folder, or a value like its own name


_COLOUR: Final = re.compile(rb"\x1b\[[0-9;]*m")
_BRANCH: Final = re.compile(rb"(?:\xe2\x94[\x94\x9c]|[|`])(?:\xe2\x94\x80|-){2}")  # as tree(1) and gopass draw them
_RUN_MANUALLY_HINT: Final = "run the command from stores.toml yourself to see its error message"


class ListingStore(CommandStore):
    """A store whose table has ``list``."""

    def list(self, service: str | None, terms: Terms) -> Flow[builtins.list[Info]]:
        lines = yield from self._read_list(terms)
        refs = {self._commands.parse_list_line(line, service or DEFAULT_SERVICE) for line in lines}
        return sorted(Info(*ref, self.name) for ref in refs if ref is not None and service in (None, ref.service))
