"""Terraform, OpenTofu: a helper in the folder of plug-ins, since on the path it would be ignored.

Tokens that ``terraform login`` has written win over a helper, so they go to the store.
"""

import glob
import json
import os
import re
from collections.abc import Mapping, Sequence
from typing import Final

from factorywager.errors import ArgumentValueError, ConflictError
from factorywager.flow import Flow
from factorywager.model.credential_request import format_credential_name
from factorywager.system.files.exchange import read_if_exists

from .change import (
    Exists,
    LoginCall,
    ToolChange,
    ToolLogin,
    append_block,
    build_launcher,
    format_json_like,
    parse_json_object,
    setting_conflict_error,
)
from .files import CONFIGURATION_FILE
from .logins import StoredLogins

PROGRAM: Final = "terraform-credentials-factorywager"
SETTING: Final = re.compile(r'^\s*credentials_helper\s+"factorywager"', re.MULTILINE)

_BLOCK: Final = 'credentials_helper "factorywager" {}\n'
_OWN: Final = re.compile(r'^[ \t]*credentials_helper\s+"factorywager"\s*\{\s*\}[ \t]*\n?', re.MULTILINE)
# A host's token in the form of Terraform's documentation; any other stays, and is named.
_TOKEN: Final = re.compile(
    r'^credentials\s+"([^"\\]+)"\s*\{\s*token\s*=\s*"([^"\\$%]+)"\s*\}[ \t]*(?:\r?\n|\Z)', re.MULTILINE
)
_OTHER: Final = re.compile(r"^\s*credentials(_helper)?\s", re.MULTILINE)
_HELPER: Final = re.compile(rb'^\s*credentials_helper\s+(?!"factorywager")|"credentials_helper"\s*:', re.MULTILINE)


def paths(environment: Mapping[str, str], home: str, exists: Exists) -> Sequence[str]:
    """Terraform's file, its helper and its tokens; and OpenTofu's own file, which it prefers to the first one.

    See ``internal/command/cliconfig`` of both: ``config_unix.go``, ``config_windows.go``.
    """
    override = environment.get("TF_CLI_CONFIG_FILE")
    shared, tofu_path, directory, ending = f"{home}/.terraformrc", f"{home}/.tofurc", f"{home}/.terraform.d", ""
    if roaming := environment.get("APPDATA"):
        shared, tofu_path, directory, ending = (
            *(f"{roaming}/{name}" for name in ("terraform.rc", "tofu.rc", "terraform.d")),
            ".exe",
        )
    return (
        override or shared,
        f"{directory}/plugins/{PROGRAM}{ending}",
        f"{directory}/credentials.tfrc.json",
        *([tofu_path] if not override and exists(tofu_path) else []),
    )


def plan_change(
    paths: Sequence[str],
    texts: Sequence[str | None],
    places: Sequence[str],
    program: str,
    environment: Mapping[str, str],
) -> Flow[ToolChange]:
    """Terraform also reads the ``*.tfrc`` files of its directory, and accepts only one helper in all of them."""
    yield from ()
    if not environment.get("TF_CLI_CONFIG_FILE"):
        directory = glob.escape(os.path.dirname(paths[2]))
        for path in (*glob.glob(f"{directory}/*.tfrc"), *glob.glob(f"{directory}/*.tfrc.json")):
            if _HELPER.search(read_if_exists(path, CONFIGURATION_FILE) or b""):
                raise setting_conflict_error(path, "another credentials helper is already configured")
    return change(paths, texts, places, program)


def change(paths: Sequence[str], texts: Sequence[str | None], places: Sequence[str], program: str) -> ToolChange:
    if places:
        raise ArgumentValueError(
            "terraform is set up for all hosts at once", hint="run `fw integrate terraform` without further arguments"
        )
    (helper, tokens), configurations = texts[1:3], [texts[0], *texts[3:]]
    configured_tokens = _TOKEN.findall("\n".join(filter(None, reversed(configurations))))
    text, *others = (config and _TOKEN.sub("", config) for config in configurations)
    for path, config in zip([paths[0], *paths[3:]], [text, *others], strict=True):
        if _BLOCK not in (config or "") and _OTHER.search(config or ""):
            raise setting_conflict_error(
                path, "it has a `credentials` block that cannot be moved, or another credentials helper"
            )

    tokens, saved_tokens = _extract_tokens(tokens, paths[2])
    for host, _ in configured_tokens + saved_tokens:
        _reject_other_spelling(host)
    # What `terraform login` has written takes precedence (`Merge` in cliconfig.go), so it comes last.
    removed = [(format_credential_name("terraform", host), token) for host, token in configured_tokens + saved_tokens]
    script = build_launcher(paths[1], helper, program)
    written = (append_block(text, _BLOCK), script, tokens, *(append_block(other, _BLOCK) for other in others))
    return ToolChange(written, dict(removed), removed=removed)


def revert(paths: Sequence[str], texts: Sequence[str | None], logins: StoredLogins) -> Flow[Sequence[str | None]]:
    tokens, (text, *others) = texts[2], (config and _OWN.sub("", config) for config in (texts[0], *texts[3:]))
    document = parse_json_object(tokens, paths[2])
    for name in (yield from logins.list_names("terraform")):
        host, existing = name.removeprefix("terraform:"), document.get("credentials") or {}
        login = existing.get(host, {})
        # A token that was saved since the setup stays.
        if not isinstance(login, dict) or login.get("token"):
            continue
        if any(f'credentials "{host}"' in (config or "") for config in (text, *others)):
            continue
        if (token := (yield from logins.read(name))) is None:
            continue
        if logins.was_elsewhere(name, paths[2]):
            block = f'credentials "{host}" {{\n  token = {json.dumps(token)}\n}}\n'
            text, others = append_block(text, block), [append_block(other, block) for other in others]
        else:
            document["credentials"] = existing | {host: login | {"token": token}}
            tokens = format_json_like(document, tokens)
    return text, None, tokens, *others


def calls(login: ToolLogin, paths: Sequence[str], texts: Sequence[str | None]) -> Sequence[LoginCall]:
    def check_output(output: str) -> bool:
        return bool(json.loads(output)["token"] == login.value)

    return (LoginCall((paths[1], "get", login.entry.removeprefix("terraform:")), check_output),)


def _reject_other_spelling(host: str) -> None:
    """Terraform asks a helper with the host in lower case and without the default port (svchost, `ForComparison`)."""
    asked = host.lower().removesuffix(":443")
    if host != asked:
        raise ConflictError(
            f"terraform would not find the token for {host} in the store; nothing was changed",
            hint=f"write that host as {asked} in terraform's files, then try again",
        )


def _extract_tokens(text: str | None, path: str) -> tuple[str | None, list[tuple[str, str]]]:
    """Return the file of `terraform login` without its tokens, and each host with what it loses, its token last."""
    document = parse_json_object(text, path)
    removed = []
    kept = {}
    for host, login in (document.get("credentials") or {}).items():
        if not isinstance(login, dict) or not login.get("token"):
            kept[host] = login
            continue
        # An entry holds only the token, so its history keeps other fields, such as `organization`.
        if len(login) > 1:
            removed.append((host, json.dumps(login)))
        removed.append((host, login["token"]))

    if removed:
        text = format_json_like(document | {"credentials": kept}, text)
    return text, removed
