"""The ``keyring`` command, which pip and uv run by that name: a script that starts ours.

Nothing is put in the place of another ``keyring``.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Mapping, Sequence
from typing import Final
from urllib.parse import quote, unquote

from ....flow import Flow
from ....model.reference import SCHEME
from ....model.shell import quote_argument
from .change import (
    SHARED_SCRIPT_HEADER,
    Exists,
    ToolChange,
    build_launcher,
    drop_lines,
    is_executable,
    setting_conflict_error,
    split_path_list,
)
from .files import read_text, tool_paths
from .logins import StoredLogins

PROGRAM: Final = "factorywager-keyring"
MARK: Final = "# factorywager answers as `keyring`\n"

_PROVIDER: Final = re.compile(r"""^keyring[-_]provider\s*[=:]\s*["']?subprocess\b""", re.MULTILINE)
_USER: Final = re.compile(r"(https?://)([^:@/\s\"']+)@([^/\s\"']+)([^\s\"']*)")
_LOGIN: Final = re.compile(r"(https?://)([^:@/\s\"']+):([^@/\s\"']+)@([^/\s\"']+)([^\s\"']*)")
_REFERENCE: Final = re.compile(rf"[\s=\"']{SCHEME}")
_COMMENT: Final = re.compile(r"(?:^|\s)[#;].*", re.DOTALL)


def command_path(environment: Mapping[str, str], home: str, exists: Exists, excluded: Sequence[str] = ()) -> str:
    """The path of the first ``keyring``; if there is none, a path beside our program.

    Args:
        excluded: directories of the path in which it would not be found.
    """
    ending = ".exe" if environment.get("APPDATA") else ""
    directories = [each for each in split_path_list(environment.get("PATH", ""), environment) if each not in excluded]
    for name in ("keyring", PROGRAM):
        for directory in directories:
            if exists(f"{directory}/{name}{ending}"):
                return f"{directory}/keyring{ending}"
    return f"{home}/.local/bin/keyring{ending}"


def command(path: str, text: str | None, program: str) -> str:
    """The text of ``keyring``.

    Raises:
        ConflictError: it is another program.
    """
    if text is None or text.startswith(SHARED_SCRIPT_HEADER):
        return build_launcher(path, text, program, SHARED_SCRIPT_HEADER)
    if "factorywager" not in text:
        raise setting_conflict_error(path, "another `keyring` command is already installed there")
    return text


def find_setting(paths: Sequence[str], texts: Sequence[str | None]) -> str | None:
    """The tool's file, if it asks our ``keyring``.  `pip config set` drops our comment."""
    text = (texts[0] or "").lstrip("\ufeff")
    is_set_up = MARK.strip() in text or (
        _PROVIDER.search(text) and any("factorywager" in (each or "") for each in texts[1:])
    )
    return paths[0] if is_set_up else None


def revert(
    paths: Sequence[str],
    texts: Sequence[str | None],
    logins: StoredLogins,
    service_for: Callable[[str], str],
    other: str,
) -> Flow[Sequence[str | None]]:
    """The text with passwords in its URLs again, and ``keyring`` if the other tool still needs it.

    Args:
        service_for: see `strip_passwords`.
    """
    restored = ""
    text = drop_lines(texts[0] or "", lambda line: line.strip() == MARK.strip() or _PROVIDER.match(line))
    for line in text.splitlines(keepends=True):
        at = 0
        for found in _USER.finditer(_COMMENT.sub("", line)):
            scheme, user, host, rest = found.groups()
            # These files are often readable by others, so they get back only what they had.
            name = unquote(user)
            services = [
                each for each in (service_for(f"{scheme}{host}{rest}"), host) if logins.may_have_moved(name, each)
            ]
            if not services:
                logins.omit(name, "no password is known to have been in this URL", host)
            for service in services:
                if password := (yield from logins.read(name, service)):
                    restored += f"{line[at : found.end(2)]}:{quote(password, safe='')}"
                    at = found.end(2)
                    break
        restored += line[at:]
    script, others = texts[1] or "", tool_paths(other, logins.environment)
    is_ours = script.startswith(SHARED_SCRIPT_HEADER) or (
        is_executable(script.encode("utf-8", "surrogateescape")) and "factorywager.contrib.keyring_command" in script
    )
    is_needed = others[1] == paths[1] and find_setting(others, [read_text(others[0]), script])
    return restored, None if is_ours and not is_needed else texts[1]


def plan_change(
    tool: str,
    change: Callable[[Sequence[str], Sequence[str | None], Sequence[str], str], ToolChange],
    paths: Sequence[str],
    texts: Sequence[str | None],
    places: Sequence[str],
    program: str,
    environment: Mapping[str, str],
) -> Flow[ToolChange]:
    """`LayeredIntegration.plan_change`, given a tool's name and its `change`."""
    yield from ()
    return change(paths, texts, places, program)._replace(warnings=_find_override(tool, environment))


def _find_override(tool: str, environment: Mapping[str, str]) -> list[str]:
    """A warning if the tool's variable, which overrides its file, selects another provider."""
    variable = f"{tool.upper()}_KEYRING_PROVIDER"
    if environment.get(variable, "") in ("", "subprocess"):
        return []
    return [f"{tool} will not use the store while {variable}={environment[variable]} is set; unset it to change that"]


def strip_passwords(
    path: str, text: str | None, service_for: Callable[[str], str]
) -> tuple[str, dict[tuple[str, str], str]]:
    """A text whose URLs have users and no passwords, and the passwords, by host and user.

    A user with several passwords for one host has one for each URL; pip and uv ask for the URL first.  What stands in a
    comment stays.

    Args:
        service_for: the form in which the tool asks for a URL.

    Raises:
        ConflictError: `migrate` has put a reference in the place of a whole URL, which the tool cannot read; or
            a URL has two passwords.
    """
    left = []
    found: dict[tuple[str, str], dict[str, str]] = {}
    for line in (text or "").splitlines(keepends=True):
        comment = _COMMENT.search(line)
        content = line[: comment.start()] if comment else line
        if _REFERENCE.search(content):
            error = setting_conflict_error(path, "it contains an fw:// reference instead of a URL")
            error.hint = f"run `fw secret migrate --undo {quote_argument(path)}`, then try again"
            raise error
        for scheme, user, password, host, rest in _LOGIN.findall(content):
            urls = found.setdefault((host, unquote(user)), {})
            # The store has one password for each URL and user, so a second one would be lost.
            if urls.setdefault(service_for(f"{scheme}{host}{rest}"), unquote(password)) != unquote(password):
                raise setting_conflict_error(path, "it has the same URL and username with two different passwords")
        left.append(_LOGIN.sub(r"\1\2@\4\5", content) + line[len(content) :])
    passwords = {}
    for (host, user), urls in found.items():
        if len({*urls.values()}) == 1:
            passwords[host, user] = next(iter(urls.values()))
        else:
            passwords |= {(url, user): password for url, password in urls.items()}
    return "".join(left), passwords
