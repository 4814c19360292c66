"""Ansible: a vault password client for each label, in the user's configuration."""

import re
from collections.abc import Mapping, Sequence
from typing import Final

from factorywager.flow import Flow
from factorywager.model.credential_request import format_credential_name

from .change import (
    Exists,
    LoginCall,
    ToolChange,
    ToolLogin,
    append_block,
    drop_lines,
    expand_home,
    expect_output,
    find_section,
    insert_below,
    setting_conflict_error,
)
from .logins import StoredLogins

PROGRAM: Final = "factorywager-client"
SETTING: Final = re.compile(rf"^[^#;\n]*{PROGRAM}", re.MULTILINE)

_CONFLICT: Final = "another source of Ansible Vault passwords is already configured"
_OTHER: Final = re.compile(r"^\s*(vault_identity_list|vault_password_file)\s*=", re.MULTILINE)
# on one line, without a comment behind it
_LIST: Final = re.compile(r"^[ \t]*vault_identity_list[ \t]*=([^;\r\n]*)(?=\r?$)(?!\r?\n[ \t]+\S)", re.MULTILINE)


def paths(environment: Mapping[str, str], home: str, exists: Exists) -> Sequence[str]:
    """The user's file; the variable may also name its folder."""
    path = expand_home(environment.get("ANSIBLE_CONFIG") or "~/.ansible.cfg", home)
    inside = f"{path.rstrip('/')}/ansible.cfg"
    return (inside if exists(inside) else path,)


def change(paths: Sequence[str], texts: Sequence[str | None], places: Sequence[str], program: str) -> ToolChange:
    text = texts[0] or ""
    wanted = {label: f"{label}@{program}" for label in places or ("default",)}
    entry = format_credential_name("ansible", next(iter(wanted)))
    if identity_list := _LIST.search(text):
        return ToolChange((_extend_list(text, identity_list, wanted, paths[0]),), entry=entry)
    # A `vault_password_file` cannot be extended, nor can a list that has a comment or several lines.
    if _OTHER.search(text):
        raise setting_conflict_error(paths[0], _CONFLICT)

    line = f"vault_identity_list = {', '.join(wanted.values())}"
    line_number = find_section(text, "defaults")
    after = (
        append_block(text, f"[defaults]\n{line}\n") if line_number is None else insert_below(text, line_number, line)
    )
    return ToolChange((after,), entry=entry)


def revert(paths: Sequence[str], texts: Sequence[str | None], logins: StoredLogins) -> Flow[Sequence[str | None]]:
    yield from ()
    text = texts[0] or ""
    if not (match := _LIST.search(text)):
        return texts
    if others := [identity.strip() for identity in match[1].split(",") if identity.strip() and PROGRAM not in identity]:
        return (f"{text[: match.start(1)]} {', '.join(others)}{text[match.end(1) :]}",)
    return (drop_lines(text, lambda line: line.rstrip("\n") == match[0]),)


def calls(login: ToolLogin, paths: Sequence[str], texts: Sequence[str | None]) -> Sequence[LoginCall]:
    label = login.entry.removeprefix("ansible:")
    match = _LIST.search(texts[0] or "")
    clients = (
        dict(identity.strip().split("@", 1) for identity in match[1].split(",") if "@" in identity) if match else {}
    )
    return (LoginCall((clients[label], "--vault-id", label), expect_output(login.value)),)


def _extend_list(text: str, identity_list: re.Match[str], wanted: Mapping[str, str], path: str) -> str:
    """Return the configuration with the wanted identity of each label in its ``vault_identity_list``."""
    identities = [identity.strip() for identity in identity_list[1].split(",") if identity.strip()]
    missing = []
    for label, own_identity in wanted.items():
        # With `work@~/password.txt`, the label `work` has another source already.
        if any(identity.startswith(f"{label}@") and identity != own_identity for identity in identities):
            raise setting_conflict_error(path, _CONFLICT)
        if own_identity not in identities:
            missing.append(own_identity)

    if not missing:
        return text
    start, end = identity_list.span(1)
    return f"{text[:start]} {', '.join([*identities, *missing])}{text[end:]}"
