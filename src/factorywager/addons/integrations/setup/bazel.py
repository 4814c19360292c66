"""Bazel: a credential helper in the user's ``.bazelrc``, for all hosts or for named ones (Bazel 7 and later)."""

import json
import re
from collections.abc import Mapping, Sequence
from typing import Final

from factorywager.errors import ArgumentValueError
from factorywager.flow import Flow
from factorywager.model.credential_request import format_credential_name

from .change import Exists, LoginCall, ToolChange, ToolLogin, append_block
from .logins import StoredLogins
from .windows import use_slashes

PROGRAM: Final = "factorywager-bazel"
SETTING: Final = re.compile(rf"^[^#\n]*credential_helper.*{PROGRAM}", re.MULTILINE)

_ALL_HOSTS: Final = ""
_HOST: Final = re.compile(r"(\*\.)?[\w.-]+")
_HELPER: Final = re.compile(
    r"""^[^#\n]*?--(?:experimental_)?credential_helper[= ]["']?(?:([\w.*-]+)=)?([^\s"']+)""", re.MULTILINE
)


def paths(environment: Mapping[str, str], home: str, exists: Exists) -> Sequence[str]:
    return (f"{home}/.bazelrc",)


def change(paths: Sequence[str], texts: Sequence[str | None], places: Sequence[str], program: str) -> ToolChange:
    text = texts[0]
    other_helpers = [(scope, path) for scope, path in _HELPER.findall(text or "") if PROGRAM not in path]
    hosts = [*map(_parse_host, places)] or [_ALL_HOSTS]

    replaced = []
    for host in hosts:
        # Bazel uses the last helper for a host, which will be ours.
        replaced += [path for scope, path in other_helpers if scope == host]
        text = append_block(text, _format_helper_line(host, program))

    # Only a single host has an entry that is known in advance; `*.example.com` has none.
    is_single_host = hosts[0] != _ALL_HOSTS and "*" not in hosts[0]
    entry = format_credential_name("bazel", f"https://{hosts[0]}") if is_single_host else None
    if not replaced:
        return ToolChange((text,), entry=entry)
    advice = f"bazel no longer uses {', '.join(replaced)}. To undo this, run `fw integrate bazel --undo`."
    return ToolChange((text,), entry=entry, advice=advice)


def revert(paths: Sequence[str], texts: Sequence[str | None], logins: StoredLogins) -> Flow[Sequence[str | None]]:
    yield from ()
    return (re.sub(rf'(?m)^common "?--credential_helper=.*{PROGRAM}[.\w]*"?$\n?', "", texts[0] or ""),)


def calls(login: ToolLogin, paths: Sequence[str], texts: Sequence[str | None]) -> Sequence[LoginCall]:
    url = login.entry.removeprefix("bazel:")
    helpers = re.findall(rf"--credential_helper={re.escape(url.partition('://')[2])}=([^\"\n]+)", texts[0] or "")

    def check_output(output: str) -> bool:
        return bool(json.loads(output)["headers"]["Authorization"] == [f"Bearer {login.value}"])

    return (LoginCall((helpers[-1], "get"), check_output, json.dumps({"uri": url})),)


def _parse_host(place: str) -> str:
    host = place.removeprefix("https://").rstrip("/")
    if place and not _HOST.fullmatch(host):
        raise ArgumentValueError("expected a host, such as example.com or *.example.com")
    return host


def _format_helper_line(host: str, program: str) -> str:
    scope = "" if host == _ALL_HOSTS else f"{host}="
    option = f"--credential_helper={scope}{use_slashes(program)}"
    return f'common "{option}"\n' if " " in option else f"common {option}\n"
