"""Git's credential helpers: gitcredentials(7), git-credential(1).

A value is the password; further lines are attributes as git writes them (``password_expiry_utc=…``,
``oauth_refresh_token=…``), and ``authtype=Bearer`` for a token that is not sent as a password.  No password that git
takes has two lines, and git-credential-libsecret keeps the same form.
"""

from collections.abc import Mapping, Sequence
from typing import Final

from factorywager.errors import ArgumentValueError, CorruptError, FactoryWagerError
from factorywager.model import Secret
from factorywager.model.credential_request import (
    CredentialRequest,
    FoundCredential,
    ToolReply,
    list_url_prefixes,
    require_single_line,
)
from factorywager.model.named_tuple import NamedTuple
lazy from factorywager.formats.names import may_be_secret

# The name beside a token for any user: GitHub, GitLab and Azure take every name, and gh gives this one.
TOKEN_USER: Final = "x-access-token"  # noqa: S105

# Capabilities, from git 2.46 on.  With the second one git returns to a helper what it has answered for itself.
_BEARERS: Final = "authtype"
_STATE: Final = "state"
_CAPABILITIES: Final = f"version 0\ncapability {_BEARERS}\ncapability {_STATE}\n".encode()
_ANSWERED_STATE: Final = "factorywager:answered"
_ATTRIBUTES: Final = ("authtype", "password_expiry_utc", "oauth_refresh_token")
# What stands beside a token in the user's place, as GitHub and Gitea take it.
TOKEN_FILLER: Final = "x-oauth-basic"  # noqa: S105
_FILLERS: Final = ("", TOKEN_FILLER, "x", "X")
_MIN_TOKEN_LENGTH: Final = 20  # characters of such a token; GitHub's and Gitea's have 40 and more
_MAX_LINE_LENGTH: Final = 65_535  # bytes of a line, with its key (git's credential.c reads into LARGE_PACKET_MAX)


class _Credential(NamedTuple):
    """A stored value, parsed into its password and attributes."""

    password: bytes
    attributes: Mapping[str, bytes]

    @classmethod
    def read(cls, secret: Secret) -> _Credential:
        with secret.bytes as view:
            password, *rest = bytes(view).split(b"\n")

        attributes = {}
        for line in rest:
            key, mark, value = line.partition(b"=")
            name = key.decode("ascii", "replace")
            if not mark or name not in _ATTRIBUTES:
                raise CorruptError(
                    "the value has multiple lines, which git does not support",
                    hint="store a single-line value under this name",
                )
            attributes[name] = value

        if secret.expires is not None and "password_expiry_utc" not in attributes:
            attributes["password_expiry_utc"] = str(int(secret.expires.timestamp())).encode()
        return cls(password, attributes)

    def is_covered_by(self, stored: _Credential) -> bool:
        """Whether the stored credential has everything that this one has."""
        return self.password == stored.password and all(
            stored.attributes.get(name) == value for name, value in self.attributes.items()
        )


def is_token(user: str | None) -> bool:
    """Whether a token stands in the user's place: lists, errors and the audit log would show it in an entry's name."""
    if user is None or not _has_token_shape(user):
        return False
    return may_be_secret(user)


def normalize_account(user: str, password: str) -> tuple[str, str]:
    """The user and the password under which the store has a login.

    A token beside a filler becomes the password for any user: servers that take it as the one take it as the other.
    """
    # `x-oauth-basic` and an empty password are no secrets, so the username must be the secret, however it looks.
    if user and (password == TOKEN_FILLER or (not password and _has_token_shape(user))):
        return "", user
    return ("", user) if password in (*_FILLERS, user) and is_token(user) else (user, password)


def _has_token_shape(user: str) -> bool:
    return len(user) >= _MIN_TOKEN_LENGTH and "@" not in user


def reads(words: Sequence[str]) -> bool:
    return not words or words[-1] != "capability"


def question(words: Sequence[str], data: bytes, environment: Mapping[str, str]) -> CredentialRequest | ToolReply:
    action = words[-1] if words else ""
    if action == "capability":
        return ToolReply(_CAPABILITIES)
    if action not in ("get", "store", "erase"):
        return ToolReply()  # gitcredentials(7): a helper ignores operations that it does not know

    attributes = _parse_attributes(data)
    places, user = _places(attributes), attributes.get("username")
    if action == "get":
        return CredentialRequest(
            "git", "get", places, user, reply_format=attributes.get("capabilities", ""), is_user_secret=is_token(user)
        )
    return (
        _build_store_request(places, user, attributes)
        if action == "store"
        else _build_erase_request(places, user, attributes)
    )


def find_approved_login(words: Sequence[str], data: bytes) -> Mapping[str, str] | None:
    """The attributes of a `store` request whose password the store keeps; ``None`` for any other request."""
    if not words or words[-1] != "store":
        return None
    attributes = _parse_attributes(data)
    user, password = attributes.get("username"), attributes.get("password")
    if user is None or password is None or attributes.get("ephemeral") == "1":
        return None
    return attributes if normalize_account(user, password)[1] else None


def _parse_attributes(data: bytes) -> dict[str, str]:
    """Parse the attributes. If one is repeated, the last wins."""
    attributes: dict[str, str] = {}
    for line in data.decode("utf-8", "surrogateescape").split("\n"):
        key, mark, value = line.removesuffix("\r").partition("=")  # as git's own helpers read it
        if not mark:
            continue
        attributes[key] = value
        if key == "capability[]":
            attributes["capabilities"] = f"{attributes.get('capabilities', '')} {value}"
        if key == "state[]" and value == _ANSWERED_STATE:
            attributes["answered"] = value
    return attributes


def _places(attributes: Mapping[str, str]) -> tuple[str, ...]:
    """The path, if git names one (credential.useHttpPath), then those above it, then the host."""
    if "protocol" not in attributes or ("host" not in attributes and "path" not in attributes):
        raise ArgumentValueError(
            "invalid git request: expected a protocol and a host or path",
            hint="let git call this helper: run `fw integrate git`",
        )
    root = f"{attributes['protocol']}://{attributes.get('host', '')}"
    url = f"{root}/{attributes.get('path', '').strip('/')}"
    return list_url_prefixes(url) if attributes.get("host") else (url,)


def _build_store_request(
    places: tuple[str, ...], user: str | None, attributes: Mapping[str, str]
) -> CredentialRequest | ToolReply:
    user = user or ""
    account, password = normalize_account(user, attributes.get("credential") or attributes.get("password", ""))
    if not password or attributes.get("ephemeral") == "1":
        return ToolReply()
    if "answered" in attributes:
        return ToolReply()  # it came from the store, which need not be opened to see that

    lines = [password, *(f"{name}={attributes[name]}" for name in _ATTRIBUTES if attributes.get(name))]
    value = Secret("\n".join(lines).encode("utf-8", "surrogateescape"))
    new = _Credential.read(value)
    question = CredentialRequest(
        tool="git",
        action="store",
        places=places,
        user=user,
        value=value,
        matches_value=lambda stored: new.is_covered_by(_read_login(stored, user)),
    )
    return question._replace(is_user_secret=account != user or is_token(user))


def _build_erase_request(places: tuple[str, ...], user: str | None, attributes: Mapping[str, str]) -> CredentialRequest:
    password = attributes.get("credential") or attributes.get("password", "")
    is_user_secret = is_token(user)
    # A request without a password erases the user's login, and is not a token beside an empty one.
    if user and (is_user_secret or "password" in attributes):
        account, password = normalize_account(user, password)
        is_user_secret = is_user_secret or not account
    if not password:
        return CredentialRequest("git", "erase", places[:1], user)

    rejected = Secret(password.encode("utf-8", "surrogateescape"))
    wanted = _Credential.read(rejected).password
    question = CredentialRequest(
        tool="git",
        action="erase",
        places=places,
        user=user,
        value=rejected,
        matches_value=lambda stored: _read_login(stored, user or "").password == wanted,
    )
    return question._replace(is_user_secret=is_user_secret)


def _read_login(stored: Secret, user: str) -> _Credential:
    """Read an entry for a comparison. Up to 1.8.2, a token could be an entry's user, with the filler as its value."""
    credential = _Credential.read(stored)
    _, password = normalize_account(user, credential.password.decode("utf-8", "surrogateescape"))
    return credential._replace(password=password.encode("utf-8", "surrogateescape"))


def answer(question: CredentialRequest, credential: FoundCredential | None) -> ToolReply:
    if credential is None or credential.value is None:
        return ToolReply()

    password, attributes = _Credential.read(credential.value)
    known = question.reply_format.split()
    lines: list[tuple[str, bytes]] = []
    if _STATE in known:
        lines = [("capability[]", _STATE.encode()), ("state[]", _ANSWERED_STATE.encode())]
    if "authtype" in attributes:
        if _BEARERS not in known:
            raise CorruptError(
                "this token uses `authtype`, which requires git 2.46 or later",
                hint="update git, or store a password instead",
            )
        # Without the first line, git 2.46 and later would ask to store a credential that has no password.
        lines += [("capability[]", _BEARERS.encode()), ("authtype", attributes["authtype"]), ("credential", password)]
    else:
        if question.user is None:
            lines.append(("username", (credential.user or TOKEN_USER).encode()))
        lines.append(("password", password))
    lines += [(name, attributes[name]) for name in _ATTRIBUTES[1:] if name in attributes]

    encoded = [key.encode() + b"=" + require_single_line(value, "git") for key, value in lines]
    if max(map(len, encoded)) > _MAX_LINE_LENGTH:
        raise CorruptError(f"the value exceeds git's limit of {_MAX_LINE_LENGTH:,} bytes")
    return ToolReply(b"\n".join(encoded) + b"\n")


def failed(error: FactoryWagerError) -> ToolReply:
    # Without `quit=1`, git would ask the next helper and then the user. It ignores the exit status.
    return ToolReply(b"quit=1\n", error.exit_status)
