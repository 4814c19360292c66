"""Bazel: a credential helper in the user's ``.bazelrc``, for all hosts or for named ones (Bazel 7 and later)."""

from __future__ import annotations

import json
import re
from collections.abc import Mapping, Sequence
from typing import Final

from ....errors import ArgumentValueError
from ....flow import Flow
from ....model.credential_request import format_credential_name
from .change import Exists, LoginCall, ToolChange, ToolLogin, append_block
from .logins import StoredLogins
from .windows import use_slashes

PROGRAM: Final = "factorywager-bazel"
SETTING: Final = re.compile(rf"^[^#\n]*credential_helper.*{PROGRAM}", re.MULTILINE)

_HOST: Final = re.compile(r"(\*\.)?[\w.-]+")
_HELPER: Final = re.compile(
    r"""^[^#\n]*?--(?:experimental_)?credential_helper[= ]["']?(?:([\w.*-]+)=)?([^\s"']+)""", re.MULTILINE
)


def paths(environment: Mapping[str, str], home: str, exists: Exists) -> Sequence[str]:
    return (f"{home}/.bazelrc",)


def change(paths: Sequence[str], texts: Sequence[str | None], places: Sequence[str], program: str) -> ToolChange:
    text = texts[0]
    others = [(host, path) for host, path in _HELPER.findall(text or "") if PROGRAM not in path]
    replaced = []
    for place in places or ("",):
        host = place.removeprefix("https://").rstrip("/")
        if place and not _HOST.fullmatch(host):
            raise ArgumentValueError("expected a host, such as example.com or *.example.com")
        replaced += [path for scope, path in others if scope == host]  # the last one for a host is used
        option = f"--credential_helper={host}{'=' if host else ''}{use_slashes(program)}"
        text = append_block(text, f'common "{option}"\n' if " " in option else f"common {option}\n")
    host = places[0].removeprefix("https://").rstrip("/") if places else ""
    entry = format_credential_name("bazel", f"https://{host}") if host and "*" not in host else None
    advice = f"bazel no longer uses {', '.join(replaced)}. To undo this, run `fw integrate bazel --undo`."
    return ToolChange((text,), entry=entry, advice=advice if replaced else None)


def revert(paths: Sequence[str], texts: Sequence[str | None], logins: StoredLogins) -> Flow[Sequence[str | None]]:
    yield from ()
    return (re.sub(rf'(?m)^common "?--credential_helper=.*{PROGRAM}[.\w]*"?$\n?', "", texts[0] or ""),)


def calls(login: ToolLogin, paths: Sequence[str], texts: Sequence[str | None]) -> Sequence[LoginCall]:
    url = login.entry.removeprefix("bazel:")
    helpers = re.findall(rf"--credential_helper={re.escape(url.partition('://')[2])}=([^\"\n]+)", texts[0] or "")

    def check_output(output: str) -> bool:
        return bool(json.loads(output)["headers"]["Authorization"] == [f"Bearer {login.value}"])

    return (LoginCall((helpers[-1], "get"), check_output, json.dumps({"uri": url})),)
