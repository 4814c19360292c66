"""The askpass protocol of ssh, git and sudo: one prompt in, one line out (ssh(1), git(1)).

Only prompts that a stored value can answer are supported. A confirmation takes an empty answer for yes, so it gets no
answer and a non-zero status, like every other prompt.
"""

import re
from collections.abc import Mapping, Sequence
from typing import Final
from urllib.parse import unquote

from factorywager.errors import ArgumentValueError, CorruptError, FactoryWagerError
from factorywager.model.credential_request import (
    CredentialRequest,
    FoundCredential,
    ToolReply,
    list_url_prefixes,
    require_single_line,
)

from .git import is_token

# A user's name may be an address.  Git writes it percent-encoded, and from 2.48 on the path, too.
_URL: Final = r"'(?P<scheme>[a-z][a-z0-9+.-]*://)(?:(?P<user>[^/']*)@)?(?P<place>[^']+)'"

# Each tool's prompts; a wrong passphrase is asked for in other words, and answering them again would never end.
_PROMPTS: Final = (
    ("git", re.compile(rf"(?P<asked>Username|Password) for {_URL}: ")),
    ("ssh-key", re.compile(r"Enter passphrase for (?:key )?(['\"]?)(?P<place>.+?)\1(?: \(will confirm each use\))?: ")),
    ("ssh", re.compile(r"(?P<user>\S+)@(?P<place>[^@\s]+)'s password: ")),
    ("ssh", re.compile(r"\((?P<user>\S+)@(?P<place>[^@\s]+)\) Password(?: for \S+)?: ?")),
    ("sudo", re.compile(r"\[sudo\] password for (?P<place>\S+): ?")),
    ("sudo", re.compile(r"\[sudo: authenticate\] (?P<place>)Password: ?")),  # sudo-rs, which does not name the user
)
# sudo asks in the user's language, and names the user first or last: "[sudo] Mot de passe de alice\u00a0: "
_SUDO: Final = re.compile(r"\[\w+\]\s(.+?)\s*[:\uff1a]\s*")
_MAX_ANSWER_SIZE: Final = 1023  # bytes; OpenSSH's read_passphrase has a buffer of 1,024
_MAX_KEY_PATH: Final = 100  # bytes of a key's path that ssh shows (OpenSSH's sshconnect2.c, load_identity_file)


def reads(words: Sequence[str]) -> bool:
    return False  # standard input is the caller's own


def question(words: Sequence[str], data: bytes, environment: Mapping[str, str]) -> CredentialRequest | ToolReply:
    prompt = " ".join(words)
    # ssh sets this variable when it wants no password, as for a confirmation.
    if not environment.get("SSH_ASKPASS_PROMPT"):
        for tool, shape in _PROMPTS:
            if match := shape.fullmatch(prompt if prompt.endswith(" ") else f"{prompt} "):
                return _build_request(tool, match.groupdict(), environment)
    if (match := _SUDO.fullmatch(prompt)) and (name := _find_sudo_user(match[1].split(), environment)):
        return CredentialRequest("sudo", "get", (name,), required=True)
    raise ArgumentValueError(
        "unsupported prompt: only git, ssh and sudo credential prompts are answered",
        hint="run the command in a terminal and answer the prompt yourself",
    )


def normalize_key_path(path: str) -> str:
    r"""One spelling of a key's path on Windows: ssh shows ``C:\Users\a/.ssh/id``, and Git's ``/c/Users/a/.ssh/id``."""
    path = re.sub(r"(?<=[^/])/+", "/", path.replace("\\", "/"))
    return re.sub(r"^(?:/([a-zA-Z])|([a-zA-Z]):)/", lambda drive: f"{(drive[1] or drive[2]).upper()}:/", path)


def _build_request(tool: str, parts: Mapping[str, str], environment: Mapping[str, str]) -> CredentialRequest:
    """Return the request for one of `_PROMPTS`, given the named groups of its pattern."""
    place = parts["place"]
    user: str | None = parts.get("user", "")
    places: tuple[str, ...]
    if tool == "git":
        places = list_url_prefixes(unquote(f"{parts['scheme']}{place}"))
        user = unquote(user) if user else None
    elif tool == "ssh-key" and environment.get("APPDATA"):  # Windows
        places = (normalize_key_path(place),)
    elif tool == "ssh-key" and not place.startswith("/"):
        places = (f"{environment.get('PWD', '')}/{place}",)
    elif not place:  # sudo-rs does not name the user
        places = (environment.get("USER") or environment.get("LOGNAME", ""),)
    else:
        places = (place,)

    return CredentialRequest(
        tool,
        "get",
        places,
        user,
        required=True,
        reply_format=parts.get("asked", ""),
        is_place_truncated=tool == "ssh-key" and len(place.encode(errors="surrogateescape")) == _MAX_KEY_PATH,
        is_user_secret=tool == "git" and is_token(user),
    )


def _find_sudo_user(words: Sequence[str], environment: Mapping[str, str]) -> str | None:
    """The user that a question of sudo's names: the present one, or root; some languages add an ending to a name."""
    for name in (environment.get("USER"), environment.get("LOGNAME"), "root"):
        for word in (words[-1], words[0]):
            before, _, ending = word.rpartition("-")
            if name and (word == name or (before == name and not ending.isascii())):
                return name
    return None


def is_own(question: CredentialRequest, program: str) -> bool:
    """Return false for a non-ssh prompt that comes from ssh.

    Before version 8.5, ssh shows a server's prompt unmarked, so it can look like sudo's.
    """
    return question.tool.startswith("ssh") or not program.startswith("ssh")


def answer(question: CredentialRequest, credential: FoundCredential | None) -> ToolReply:
    if credential is None or credential.value is None:
        return ToolReply(b"", 1)
    if question.reply_format == "Username":
        return ToolReply((credential.user or "x-access-token").encode() + b"\n")
    with credential.value.bytes as view:
        value = bytes(view)
    if question.tool == "git":
        value = value.partition(b"\n")[0]  # the lines below are attributes (`git.py`)
    if len(value) > _MAX_ANSWER_SIZE:
        raise CorruptError(f"the value exceeds ssh's limit of {_MAX_ANSWER_SIZE:,} bytes")
    return ToolReply(require_single_line(value, "a password prompt") + b"\n")


def failed(error: FactoryWagerError) -> ToolReply:
    return ToolReply(b"", error.exit_status)
