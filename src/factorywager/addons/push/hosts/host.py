"""`Host`: what `fw push` needs to know about a hosting service's CLI."""

import re
from collections.abc import Iterator, Mapping, Sequence
from typing import TYPE_CHECKING, Any, ClassVar, Final, NamedTuple

if TYPE_CHECKING:
    from factorywager.addons.push.client import HostClient
    from factorywager.flow import Flow
    from factorywager.project.project import Project
    from factorywager.records.pushes import Destination, PushTarget

type Listing = dict[str, str | None]  # each secret's modification time or digest, if the host reports one
type Changes = Mapping[str, bytes | None]  # the new values; None deletes

_WARNING: Final = re.compile(r"\W*warn(ing)?\b", re.IGNORECASE)


class Call(NamedTuple):
    """One run of a CLI, which changes the secrets in ``names``."""

    names: Sequence[str]
    arguments: Sequence[str]
    stdin: bytes | None = None


class Host:
    """A hosting service, for one target.

    Attributes:
        programs: the names of its CLI.
        tokens: the variables from which the CLI reads its credentials.
        minimum_version: the oldest CLI that is tested; empty if there is none.
        max_bytes: of a value.
        has_digests: whether its stamps stay the same when the same value is written again.
        caution, afterwards: what the user should know before and after a push.
        arguments: those to add to each call. `find_destination` makes them name the destination.
        environment: the variables that `find_destination` sets for each later call, or removes with ``None``.
    """

    title: ClassVar[str]
    programs: Sequence[str]
    tokens: ClassVar[Sequence[str]] = ()
    minimum_version: ClassVar[tuple[int, ...]] = ()
    version_call: ClassVar[Sequence[str]] = ("--version",)
    max_bytes: ClassVar[int]
    has_digests: ClassVar[bool] = False
    caution: ClassVar[str] = ""
    afterwards: ClassVar[str] = ""

    def __init__(self, target: PushTarget) -> None:
        self.target = target
        self.arguments: Sequence[str] = target.arguments
        self.environment: dict[str, str | None] = {}

    def find_destination(self, client: HostClient, project: Project) -> Flow[Destination]:
        """Ask the CLI or its configuration where the target leads now, and make every later call go there.

        Args:
            project: in the target's folder and profiles.

        Raises:
            ArgumentValueError: the target is ambiguous, or is of a kind that cannot be pushed to safely.
            PlatformError: the CLI failed.
        """
        raise NotImplementedError

    def list_warnings(self, errors: str) -> Iterator[str]:
        """Yield the warnings in the CLI's standard error, each as one or more whole lines of it."""
        return (line for line in errors.splitlines() if _WARNING.match(line))

    def build_list_call(self) -> Sequence[str] | None:
        """Return the arguments that print the secrets as JSON; ``None`` if the host cannot list or delete."""
        raise NotImplementedError

    def parse_listing(self, document: Any) -> Listing:
        raise NotImplementedError

    def build_calls(self, changes: Changes) -> Iterator[Call]:
        raise NotImplementedError

    def find_name_problem(self, name: str) -> str | None:
        """Return why the host cannot have a secret of this name, as a clause."""
        return None

    def find_change_problem(self, name: str) -> str | None:
        """Return why writing or deleting this secret would change something else too, by the last list."""
        return None

    def find_value_problem(self, value: bytes) -> str | None:
        """Return why a value would not arrive unchanged, as a clause."""
        if len(value) > self.max_bytes:
            return f"{self.title} allows at most {self.max_bytes:,} bytes"
        if b"\0" in value or value.decode(errors="ignore").encode() != value:
            return f"{self.title} accepts only text"
        return None

    def describe_loss(self, value: bytes) -> str:
        """Return a harmless change that the host makes to a value, as a clause."""
        return ""
