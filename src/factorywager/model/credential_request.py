"""A tool's `CredentialRequest`, the store's `FoundCredential`, and the `ToolReply` that is sent back."""

from collections.abc import Callable, Mapping
from typing import Final, Literal
lazy from urllib.parse import quote, unquote

from factorywager.errors import CorruptError

from . import Secret
from .named_tuple import NamedTuple

type RequestAction = Literal["get", "store", "erase", "list"]

_URL_SAFE_CHARACTERS: Final = frozenset("ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-._~+")


class CredentialRequest(NamedTuple):
    """A request that a tool, such as git or docker, sends to its credential helper.

    Attributes:
        tool: the tool's name, which is the prefix of its entries' names.
        action: what to do with the entry.
        places: hosts, URLs or profiles, the most specific first; `store` uses the first.
        user: the user name; ``None`` if the tool specifies none, and empty if this tool's entries have no users.
        value: the value to store, or the value that an entry must have to be erased. If ``None``, `store` prompts for a
            value and `erase` erases any.
        matches_value: whether a stored value is equivalent to ``value``; ``None`` compares them exactly.
        single_user: each place has only one user, so storing another user's credential replaces the existing one.
        required: the tool's protocol has no "not found" reply, so a missing credential is an error.
        reply_format: selects the reply's format: a version, or the tool's capabilities.
        prompt: the question to the user.
        is_place_truncated: the tool truncated the place, so it is matched as a prefix.
        is_user_secret: the user name may be a secret, so no entry name that contains it is looked up or shown.
    """

    tool: str
    action: RequestAction
    places: tuple[str, ...] = ()
    user: str | None = ""
    value: Secret | None = None
    matches_value: Callable[[Secret], bool] | None = None
    single_user: bool = False
    required: bool = False
    reply_format: str = ""
    prompt: str = ""
    is_place_truncated: bool = False
    is_user_secret: bool = False


class FoundCredential(NamedTuple):
    """The store's answer; for `store` and `erase`, a confirmation.

    Attributes:
        user: empty for a credential that any user may present.
        value: the result of `get`.
        users: the result of `list`: the user name for each place.
    """

    user: str = ""
    value: Secret | None = None
    users: Mapping[str, str] = frozendict()


class ToolReply(NamedTuple):
    """The reply to a tool: standard output and the exit status.

    Attributes:
        contains_error: ``data`` contains an error that the tool shows, so nothing is written to standard error.
    """

    data: bytes = b""
    status: int = 0
    contains_error: bool = False


def format_credential_name(tool: str, place: str, user: str = "") -> str:
    """The name of an entry: ``git:https://alice@example.com/team``, ``aws:default``."""
    scheme, mark, rest = place.partition("://")
    if not mark:
        scheme, rest = "", place
    if user and not _URL_SAFE_CHARACTERS.issuperset(user):
        user = quote(user, safe="")
    return f"{tool}:{scheme}{mark}{user}{'@' if user else ''}{rest}"


def parse_credential_name(tool: str, name: str) -> tuple[str, str] | None:
    """The place and the user of an entry's name, or ``None`` if it is not one of this tool's."""
    if not name.startswith(f"{tool}:"):
        return None
    scheme, mark, rest = name[len(tool) + 1 :].partition("://")
    if not mark:
        scheme, rest = "", name[len(tool) + 1 :]
    host, slash, path = rest.partition("/")
    user, _, host = host.rpartition("@")
    if "%" in user:
        user = unquote(user)
    return f"{scheme}{mark}{host}{slash}{path}", user


def list_url_prefixes(url: str) -> tuple[str, ...]:
    """A URL without its trailing slashes, then each above it, then its host alone: the most exact place first."""
    scheme, mark, path = url.partition("://")
    places = []
    while path := path.rstrip("/"):
        places.append(f"{scheme}{mark}{path}")
        path = path.rpartition("/")[0]
    return tuple(places)


def require_single_line(value: bytes, reader: str) -> bytes:
    """Check that a value fits a line-based protocol, and return it.

    Args:
        reader: the program that reads it, for the error.

    Raises:
        CorruptError: it would not arrive as it is.
    """
    for character, name in ((b"\n", "newline"), (b"\r", "carriage return"), (b"\0", "NUL byte")):
        if character in value:
            raise CorruptError(
                f"the value contains a {name}, which {reader} does not allow",
                hint="store a single-line value under this name",
            )
    return value


INTEGRATION_TOOLS: Final = (
    *("git", "docker", "aws", "kubectl", "cargo", "terraform", "ansible"),
    *("npm", "pnpm", "pip", "uv", "ssh", "google", "bazel"),
)
# npm asks no program, pip and uv ask `factorywager-keyring`, and ssh asks `askpass`
HELPER_TOOLS: Final = (*(tool for tool in INTEGRATION_TOOLS if tool not in ("npm", "pip", "uv", "ssh")), "askpass")
