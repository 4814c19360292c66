"""ssh: before it connects, ``ssh-add`` takes a key into the agent, with the passphrase from the store.

``SSH_ASKPASS_REQUIRE=force`` in the whole environment would take every question away from the terminal, that about an
unknown host too.  Instead ssh's own file runs a command (``Match exec``, ssh_config(5)), which alone has the variable.
On Windows that command is our own program: see `helpers.ssh_agent`.
"""

import re
from collections.abc import Mapping, Sequence
from typing import Final

from factorywager.addons.integrations.helpers import ssh_agent
from factorywager.addons.integrations.helpers.askpass import normalize_key_path
from factorywager.errors import ArgumentValueError, NotFoundError
from factorywager.flow import Flow
from factorywager.model.credential_request import format_credential_name

from .change import Exists, LoginCall, ToolChange, ToolLogin, append_block, expect_output
from .logins import StoredLogins
from .windows import is_windows_path, shorten_directory, use_slashes

PROGRAM: Final = ssh_agent.PROGRAM
SETTING: Final = re.compile(rf"^Match exec .*{PROGRAM}.*+\n?+", re.MULTILINE)

_KEYS: Final = ("id_ed25519", "id_ecdsa", "id_rsa")
_PLAIN: Final = re.compile(r"/[\w@+=:,./-]+")  # what neither ssh nor a shell reads as anything else
# ssh-add ends with 1 if the agent does not have the key, and with 2 if there is no agent.
_BLOCK: Final = (
    "Match exec \"sh -c 'ssh-add -qT {key}.pub 2>/dev/null; [ $? = 1 ] && "
    "SSH_ASKPASS_REQUIRE=force SSH_ASKPASS={program} ssh-add -q {key}; true'\"\n"
)
_PLAIN_ON_WINDOWS: Final = re.compile(r"[\w:/.~@+-]+")  # the same for cmd.exe
_WINDOWS_ADVICE: Final = (
    "ssh needs a running agent. The Windows ssh-agent service is disabled by default, and keeps "
    "a key until you remove it with `ssh-add -d`."
)


def paths(environment: Mapping[str, str], home: str, exists: Exists) -> Sequence[str]:
    """The user's configuration, and the keys that ssh tries by itself."""
    return (f"{home}/.ssh/config", *(f"{home}/.ssh/{name}.pub" for name in _KEYS))


def change(paths: Sequence[str], texts: Sequence[str | None], places: Sequence[str], program: str) -> ToolChange:
    text, *public = texts
    keys = [place.removesuffix(".pub") for place in places]
    if not keys:
        keys = [path.removesuffix(".pub") for path, key in zip(paths[1:], public, strict=True) if key is not None]
    if not keys:
        raise NotFoundError("no default ssh key found in ~/.ssh", hint="specify the key file: `fw integrate ssh PATH`")

    if is_windows_path(program):
        for key in keys:
            text = append_block(text, _build_windows_line(program, key))
        return ToolChange(
            (text, *public),
            entry=format_credential_name("ssh-key", normalize_key_path(keys[0])),
            advice=_WINDOWS_ADVICE,
        )

    for file_path in (program, *keys):
        if not _PLAIN.fullmatch(file_path):
            raise ArgumentValueError(
                f"cannot use {file_path} in the ssh configuration: expected an absolute path without spaces or quotes"
            )
    for key in keys:
        text = append_block(text, _BLOCK.format(key=key, program=program))
    return ToolChange((text, *public), entry=format_credential_name("ssh-key", keys[0]))


def _build_windows_line(program: str, key: str) -> str:
    if not is_windows_path(key):
        raise ArgumentValueError(
            f"{key}: expected the absolute path of a key", hint="start the path with a drive letter"
        )
    command = use_slashes(program)
    if not _PLAIN_ON_WINDOWS.fullmatch(command):
        command = use_slashes(shorten_directory(program))
    if not _PLAIN_ON_WINDOWS.fullmatch(command):  # by its name, cmd.exe would look for it in the current directory
        raise ArgumentValueError(
            f"ssh cannot run {program}: the path contains spaces or punctuation and has no short (8.3) name",
            hint="install FactoryWager in a directory such as C:\\tools, then try again",
        )
    return f'Match exec "{command} {ssh_agent.ADD_KEY} {ssh_agent.encode_path(normalize_key_path(key))}"\n'


def revert(paths: Sequence[str], texts: Sequence[str | None], logins: StoredLogins) -> Flow[Sequence[str | None]]:
    yield from ()
    # Options that were appended below our line apply to all hosts, and would join the `Host` above it.
    text = re.sub(
        rf"(?m){SETTING.pattern}(?=(?:[ \t]*(?:#.*)?\n)*[ \t]*(?!(?i:host|match)\b)\w)", "Match all\n", texts[0] or ""
    )
    return SETTING.sub("", text), *texts[1:]


def calls(login: ToolLogin, paths: Sequence[str], texts: Sequence[str | None]) -> Sequence[LoginCall]:
    key = login.entry.removeprefix("ssh-key:")
    match = re.search(rf"SSH_ASKPASS=(\S+) ssh-add -q {re.escape(key)};", texts[0] or "")
    match = match or re.search(rf'"(\S+) {ssh_agent.ADD_KEY} {re.escape(ssh_agent.encode_path(key))}"', texts[0] or "")
    question = f"Enter passphrase for {key}: "
    return (
        LoginCall(
            (match[1] if match else PROGRAM, question),
            expect_output(login.value),
            environment={"SSH_ASKPASS_PROMPT": None},
        ),
    )
