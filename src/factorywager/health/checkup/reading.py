"""`examine_file` and `examine_environment`: the plaintext credentials in one place."""

from __future__ import annotations

import os
import re
from collections.abc import Iterable, Iterator, Mapping, Sequence
from typing import Final

from ...detection.private_keys import list_keys
from ...errors import FactoryWagerError
from ...formats import registry, sops
from ...formats.classification import is_value, judged, suspect
from ...formats.found import Found
from ...formats.names import shown_alone
from ...migration.importing.finding import find_top
from ...migration.importing.readers import is_project_folder
from ...migration.mcp.configs import is_mcp_file, parse_config
from ...migration.mcp.tokens import find_tokens
from ...model.home import user_home
from ...model.op_references import has_op_reference
from ...model.plurals import format_count
from ...scan.unknown import secrets_in
from ...transports.files.reading import text_of
from .findings import Exposure, Gap, Kind
from .locations import Source

_ENCRYPTED: Final = (
    b"\0GITCRYPT",
    b"age-encryption.org/",
    b"-----BEGIN AGE ",
    b"-----BEGIN PGP MESS",
    b"$ANSIBLE_VAULT",
)
_KINDS: Final[Mapping[str, Kind]] = {"dotenv": "dotenv", "shell": "shell", "fish": "shell", "script": "shell"}
_VALUE: Final = r"""(?P<value>"[^"\n]*"|'[^'\n]*'|[^\s;#]+)"""
_ASSIGNMENTS: Final = tuple(
    re.compile(rf"(?im)^[^#\n]{{0,200}}?{start}{_VALUE}")
    for start in (
        r"\b(?:setx|Set-Item(?: -Path)?)[ \t]+(?:env:\\?)?(?P<name>\w+)[ \t]+(?:-Value[ \t]+)?",
        r"\bSETUVAR (?:--\w+ )*(?P<name>\w+):",  # fish_variables
        r"\$\{?(?:\w+:)?(?P<name>\w+)\}?[ \t]*=[ \t]*",  # PowerShell
        r"""SetEnvironmentVariable\(\s*["'](?P<name>\w+)["']\s*,\s*""",
    )
)
_COMPUTED: Final = re.compile(r"""[($\[@&]|"[^"]*\$[\w({]|[A-Z][a-z]+-[A-Z][A-Za-z]+\Z""")
_SIGNING_KEY: Final = re.compile(rb"(?im)^[ \t]*signingkey[ \t]*=.*")  # git's is the ID of a public key
# Variables of desktops, terminals and prompts that only identify a session.
_SESSION_VARIABLES: Final = ("XDG_", "STARSHIP_", "ITERM_", "WARP_", "KITTY_", "ATUIN_SESSION", "SECURITYSESSIONID")
_IN_DATABASE: Final = re.compile(rb'"(refresh_token|private_key)": ?"[^"]')  # gcloud keeps JSON in SQLite


def examine_file(source: Source, raw: bytes) -> Iterator[Exposure | Gap]:
    """The exposures in a file.  One that cannot be parsed is searched as text, and is a gap if that finds nothing."""
    if source.form == "unknown":  # a file that the user has specified
        known = registry.recognize(source.path)
        form = "mcp" if is_mcp_file(source.path) else known.name if known else "key" if list_keys(raw) else "text"
        source = source._replace(form=form)
    if source.form == "key":
        if any(key.protection == "none" for key in list_keys(raw)):
            yield Exposure("ssh-key", "key without a passphrase", (source.path,), tool=source.tool)
        return
    if raw.startswith(_ENCRYPTED) or sops.is_encrypted(raw):
        return
    try:
        yield from _examine_mcp(source, raw) if source.form == "mcp" else _examine_values(source, raw)
    except FactoryWagerError as error:
        lines = _find_lines(raw)
        yield (
            _describe(source, "text", lines)
            if lines
            else Gap(source.path, error.message.removeprefix(source.path).lstrip(":, "))
        )


def examine_environment(environment: Mapping[str, str]) -> list[Exposure]:
    """The secrets that every program started from this shell inherits."""
    names = [shown_alone(name) for name, value in sorted(environment.items()) if _is_exported_secret(name, value)]
    return [Exposure("environment", describe_names(names), names=tuple(names))] if names else []


def describe_names(names: Sequence[str]) -> str:
    """One secret by its name, several by their number."""
    return names[0] if len(names) == 1 and len(names[0]) <= 30 else format_count(len(names), "secret")


def _is_exported_secret(name: str, value: str) -> bool:
    suspicion = None if name.startswith(_SESSION_VARIABLES) else suspect(name, value)
    return suspicion is not None and suspicion.reason != "random" and not has_op_reference(value)


def _examine_mcp(source: Source, raw: bytes) -> Iterator[Exposure]:
    if not is_mcp_file(os.path.realpath(source.path)) and not is_mcp_file(source.path):
        return
    by_obstacle: dict[str | None, list[str]] = {}
    for token in find_tokens(parse_config(raw, source.path)):
        by_obstacle.setdefault(token.problem, []).append(token.label)
    for obstacle, names in by_obstacle.items():
        what = format_count(len(names), "MCP token")
        yield Exposure("mcp", what, (source.path,), tuple(names), obstacle=obstacle)


def _examine_values(source: Source, raw: bytes) -> Iterator[Exposure]:
    kind = _KINDS.get(source.form, "login")
    founds: list[Found] = []
    if source.form == "text":
        names = _find_lines(_SIGNING_KEY.sub(b"", raw))
    elif source.form == "token":
        names = ["token"] if is_value("token", text_of(raw)) else []
    elif source.form == "database":
        names = [name.decode() for name in _IN_DATABASE.findall(raw)]
    else:
        is_script = source.form == "script"
        founds = list(_read_script(raw)) if is_script else registry.by_name(source.form).read(raw, source.path, {})
        names = [found.key for found in founds if _is_secret(found, kind)]
    if names:
        yield _describe(source, kind, names)
    settled = [found for found in founds if found.origin is None or found.key in names]  # not "https://u:TOKEN@$HOST"
    if kind != "login" and (lines := _find_lines(raw, settled)):
        yield _describe(source, "text", lines)


def _is_secret(found: Found, kind: Kind) -> bool:
    judgement = judged(found)
    if judgement.suspicion is None or has_op_reference(found.value):
        return False
    if judgement.stays:  # it is computed, so only a literal part can be secret
        return judgement.suspicion.reason not in ("name", "random", "the file's format")
    return kind != "login" or judgement.suspicion.reason != "random"  # tools keep IDs beside their credentials


def _read_script(raw: bytes) -> Iterator[Found]:
    """The literal values of a PowerShell profile, or of fish's universal variables."""
    text = text_of(raw)
    for match in (match for pattern in _ASSIGNMENTS for match in pattern.finditer(text)):
        if not _COMPUTED.match(match["value"]):
            line = text.count("\n", 0, match.start("value")) + 1
            yield Found(shown_alone(match["name"]), match["value"].strip("\"'"), line)


def _find_lines(raw: bytes, judged_already: Iterable[Found] = ()) -> list[str]:
    """The lines that have a secret outside of these values: in a comment or an alias, for example."""
    data = text_of(raw).encode()
    values = [(found.line or 0, found.value.count("\n")) for found in judged_already]
    covered = {line for first, more in values for line in range(first, first + more + 1)}
    lines = {data.count(b"\n", 0, hit.begin) + 1 for hit in secrets_in(data)}
    return [f"line {line}" for line in sorted(lines - covered)]


def _describe(source: Source, kind: Kind, names: Sequence[str]) -> Exposure:
    what = describe_names(names)
    if kind == "login":
        what = f"{source.tool.partition('-')[0]} credentials".removeprefix("other ")
    elif kind == "text":
        what = f"secret on {names[0]}" if len(names) == 1 else f"secrets on {len(names)} lines"
    project = _find_project(os.path.dirname(source.path)) if kind == "dotenv" else None
    return Exposure(kind, what, (source.path,), tuple(names), source.tool, source.is_in_use, project)


def _find_project(folder: str) -> str:
    """The root of a folder's repository; without one, the outermost project that contains the folder."""
    if (top := find_top(folder)) is not None:
        return top
    project, home = folder, user_home()
    while folder != home and (above := os.path.dirname(folder)) not in (folder, home):
        folder = above
        project = folder if is_project_folder(folder) else project
    return project
