"""Protocols that describe the modules in `helpers` (`Tool`) and in `setup` (`Integrable`), for type checking."""

from collections.abc import Mapping, Sequence
from typing import TYPE_CHECKING, Protocol

if TYPE_CHECKING:
    from re import Pattern

    from factorywager.errors import FactoryWagerError
    from factorywager.flow import Flow
    from factorywager.model.credential_request import CredentialRequest, FoundCredential, ToolReply
    from factorywager.operations import Operations

    from .setup.change import Exists, LoginCall, ToolChange, ToolLogin
    from .setup.logins import Entry, StoredLogins


class Tool(Protocol):
    """What each module in `helpers` defines. Its functions are pure."""

    def reads(self, words: Sequence[str]) -> bool:
        """Whether the tool writes to standard input in a call with these arguments; it is not read in any other."""

    def question(
        self, words: Sequence[str], data: bytes, environment: Mapping[str, str]
    ) -> CredentialRequest | ToolReply:
        """Parse the tool's request, or return the reply directly if it needs no store.

        Args:
            words: the arguments.
            data: standard input.

        Raises:
            ArgumentValueError: the request is not in the tool's protocol.
        """

    def answer(self, question: CredentialRequest, credential: FoundCredential | None) -> ToolReply:
        """Format the store's answer for the tool. ``None`` means that the store has no such entry.

        Raises:
            CorruptError: the protocol cannot carry the value.
        """

    def failed(self, error: FactoryWagerError) -> ToolReply:
        """Format the reply that tells the tool that the store could not be queried."""


class GreetingTool(Tool, Protocol):
    """A tool that waits for a greeting, then writes a line, and then waits for the answer."""

    @property
    def GREETING(self) -> bytes:  # noqa: N802 - a constant
        """The greeting."""

    def options(self, data: bytes) -> Sequence[str]:
        """The options of ``factorywager helper`` that the tool passes within its line."""


class ForwardingTool(Tool, Protocol):
    """A tool that may forward a prompt from someone else, as ssh does for a server."""

    def is_own(self, question: CredentialRequest, program: str) -> bool:
        """Whether the question is that of the program which passes it on."""


class Integrable(Protocol):
    """What each module in `setup` defines. Each is also a `HasSetting` or a `FindsSetting`.

    If the user chooses the names of a tool's entries, as with AWS profiles, its module may define ``RENAMING_HINT``:
    what to do when two configurations have the same name.
    """

    @property
    def PROGRAM(self) -> str:  # noqa: N802 - a constant
        """The program of ours that the tool starts."""

    def paths(self, environment: Mapping[str, str], home: str, exists: Exists) -> Sequence[str]:
        """The tool's files, in the order in which they are changed: our setting comes before a credential leaves.

        Args:
            home: the user's directory; for one of `AGENTS`, the project's.
        """

    def change(
        self, paths: Sequence[str], texts: Sequence[str | None], places: Sequence[str], program: str
    ) -> ToolChange:
        """The change that makes the tool ask the store.

        Args:
            texts: of the files; ``None`` for one that is not there.
            places: the hosts, URLs or profiles that are meant; none for the tool's default.
            program: the path of `PROGRAM`.

        Raises:
            ConflictError: the files have a different arrangement in its place.
            CorruptError: a file is not in the form that the tool writes.
            ArgumentValueError: the tool has no such place.
        """

    def revert(
        self, paths: Sequence[str], texts: Sequence[str | None], logins: StoredLogins
    ) -> Flow[Sequence[str | None]]:
        """The files without our setting, and with the stored credentials wherever the tool has none of its own.

        A setting that is not understood, such as a helper with options, is left in place.
        """

    def calls(self, login: ToolLogin, paths: Sequence[str], texts: Sequence[str | None]) -> Sequence[LoginCall]:
        """Return the commands that make the tool itself fetch its credentials, best first.

        That is its own program, if it prints logins and needs no network for that; then the program that its files
        start, read there as the tool reads it, with the tool's question.

        Args:
            texts: of the files, as `change` has made them.
        """


class HasSetting(Protocol):
    """A tool whose setup is visible in one line."""

    @property
    def SETTING(self) -> Pattern[str]:  # noqa: N802 - a constant
        """Finds that line in any of its files."""


class FindsSetting(Protocol):
    """A tool whose setup cannot be recognized by one pattern."""

    def find_setting(self, paths: Sequence[str], texts: Sequence[str | None]) -> str | None:
        """The file that makes the tool use the store."""


class LayeredIntegration(Integrable, Protocol):
    """A tool that also has settings outside of its `paths`."""

    def plan_change(
        self,
        paths: Sequence[str],
        texts: Sequence[str | None],
        places: Sequence[str],
        program: str,
        environment: Mapping[str, str],
    ) -> Flow[ToolChange]:
        """Read those settings, and return the `change` that takes them into account."""


class NamesEntries(Protocol):
    """A tool whose settings show which entries it gets. For any other, `setup.other_configurations` asks journals."""

    @property
    def HAS_STANDALONE_FILES(self) -> bool:  # noqa: N802 - a constant
        """Whether each of its `paths` is a whole configuration. Otherwise the first one has our settings."""

    def uses_entry(self, text: str, name: str, /) -> bool:
        """Whether a file with this text makes the tool get the entry of this name."""

    def accepts_renewal(self, texts: Sequence[str], sources: Sequence[str], name: str, value: str, /) -> bool:
        """Whether the new value of a shared entry also suits another configuration.

        Args:
            texts: the other configuration's files.
            sources: the files that the value leaves.
        """


class FindsUsedEntry(Protocol):
    """A tool for which a new entry can take the place of one with another name."""

    def find_used_entry(self, operations: Operations, entry: Entry) -> Flow[Entry]:
        """Return the entry that the tool gets today, where it would get this one afterwards."""


class ComparesLogins(Protocol):
    """A tool whose credentials can be written in several ways."""

    def is_same_login(self, stored: str, value: str) -> bool:
        """Whether two values give the tool the same credentials."""
