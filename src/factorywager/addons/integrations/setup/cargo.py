"""Cargo: one more provider.  Cargo asks the last one first, and keeps the one that reads its variables and its file.

The tokens that ``cargo login`` has written into that file go to the store.
"""

import json
import re
import tomllib
from collections.abc import Mapping, Sequence
from typing import Any, Final

from factorywager.errors import ArgumentValueError, CorruptError
from factorywager.flow import Flow
from factorywager.formats.structured.toml_editing import has_header, set_value
from factorywager.formats.structured.toml_writing import format_toml_value
from factorywager.model.credential_request import format_credential_name

from .change import (
    Exists,
    LoginCall,
    ToolChange,
    ToolLogin,
    append_block,
    drop_lines,
    setting_conflict_error,
)
from .files import read_text, tool_paths
from .logins import StoredLogins
from .round_trip import should_keep_comment

PROGRAM: Final = "cargo-credential-factorywager"
SETTING: Final = re.compile(rf"^[^#\n]*{PROGRAM}", re.MULTILINE)

_KEY: Final = "global-credential-providers"
_PROVIDER: Final = "credential-provider"
_DEFAULT: Final = re.compile(rf"""{_KEY}\s*=\s*\[\s*["']cargo:token["'],?\s*\]""")
_OWN: Final = re.compile(rf"""(?:(,)|(?<=\[))\s*["'][^"'\n]*{PROGRAM}["'](\s*,)?""")  # an element of a list
_TOKEN_COMMENT: Final = re.compile(r"""\s*token\s*=\s*(?:"[^"\\]*"|'[^']*')\s*(#.*)""", re.DOTALL)
_PATH: Final = re.compile(rf"/[\w/.+@%:,-]*/{PROGRAM}")  # cargo takes what follows a space for an option
_HTTP_URL: Final = re.compile(r"(https?)://([^/]*@)?([^/]*)(.*)", re.IGNORECASE | re.DOTALL)


def paths(environment: Mapping[str, str], home: str, exists: Exists) -> Sequence[str]:
    directory = environment.get("CARGO_HOME") or f"{home}/.cargo"
    # cargo prefers those without an ending
    return tuple(old if exists(old := f"{directory}/{name}") else f"{old}.toml" for name in ("config", "credentials"))


def change(paths: Sequence[str], texts: Sequence[str | None], places: Sequence[str], program: str) -> ToolChange:
    if places:
        raise ArgumentValueError(
            "cargo is set up for all registries at once", hint="run `fw integrate cargo` without further arguments"
        )

    text = texts[0] or ""
    before = _read(text, paths[0])
    kept, values = _without_tokens(texts[1], paths[1], before)
    providers = before.get("registry", {}).get(_KEY)
    warnings = _describe_exceptions(before, paths)
    unmoved = _describe_unmoved(_read(kept or "", paths[1]), before, paths)
    if providers is not None and providers != ["cargo:token"]:  # Cargo's manual has people write the default
        if any(PROGRAM in str(configured) for configured in providers):
            return ToolChange((texts[0], kept), values, warnings=warnings, unmoved=unmoved)
        raise setting_conflict_error(paths[0], f"{_KEY} is already set")

    # The provider is named by its path, because an editor that the desktop has started may not have it in PATH.
    provider = program if _PATH.fullmatch(program) else PROGRAM
    wanted = ["cargo:token", provider]
    if "registry" not in before:
        after = append_block(text, f"[registry]\n{_KEY} = {format_toml_value(wanted)}\n")
    elif providers is not None or has_header(text, ("registry",)):
        after = set_value(text, ("registry", _KEY), wanted)
    else:
        raise setting_conflict_error(paths[0], "`registry` is not defined as a [registry] table")
    return ToolChange((after, kept), values, warnings=warnings, unmoved=unmoved)


def revert(paths: Sequence[str], texts: Sequence[str | None], logins: StoredLogins) -> Flow[Sequence[str | None]]:
    config_text = texts[0] or ""
    tokens_text = texts[1]
    config = _read(config_text, paths[0])
    tokens = _read(tokens_text or "", paths[1])
    stored_names = yield from logins.list_names("cargo")

    for table, index in _find_registries(config).items():
        # The token for crates.io is under [registry], and any other under [registries.NAME].
        existing = tokens.get("registries", {}).get(table[1]) if table[1:] else tokens.get("registry")
        name = _find_entry_name(index, stored_names)
        if name is None:
            continue
        # A token that was written to the file since the setup is kept.
        if existing and "token" in existing:
            continue
        token = yield from logins.read(name)
        if token is not None:
            tokens_text = _insert_token(tokens_text or "", table, token)
            _read(tokens_text, paths[1])  # raises if a new table has made the file invalid

    return _without_provider(config_text), tokens_text


def calls(login: ToolLogin, paths: Sequence[str], texts: Sequence[str | None]) -> Sequence[LoginCall]:
    index = login.entry.removeprefix("cargo:")
    program, *options = str(_read(texts[0] or "", paths[0])["registry"][_KEY][-1]).split()
    registry = {"index-url": "sparse+https://index.crates.io/" if index == "crates.io" else index}
    request = {"v": 1, "registry": registry, "kind": "get", "operation": "read", "args": options}

    def check_output(output: str) -> bool:
        return bool(json.loads(output.splitlines()[-1])["Ok"]["token"] == login.value)

    return (LoginCall((program, "--cargo-plugin"), check_output, f"{json.dumps(request)}\n"),)


def reads_token_variable(registry: str | None, environment: Mapping[str, str]) -> bool:
    """Whether cargo asks its own provider too, for a registry or else for crates.io. A manual setup may omit it."""
    path = tool_paths("cargo", environment)[0]
    config = _read(read_text(path) or "", path)
    general = config.get("registry", {})
    table = general if registry is None else config.get("registries", {}).get(registry, {})
    return _PROVIDER not in table and "cargo:token" in general.get(_KEY, ())


def _describe_exceptions(config: dict[str, Any], paths: Sequence[str]) -> list[str]:
    """Return a warning for each registry that has its own provider, or a token in the configuration itself."""
    warnings = []
    for name, table in _list_tables(config).items():
        if _PROVIDER in table and PROGRAM not in str(table[_PROVIDER]):
            warnings.append(
                f"cargo will not use the store for {name}; to change that, remove its {_PROVIDER} from {paths[0]}"
            )
        if "token" in table:
            warnings.append(
                f"{paths[0]}: the token for {name} stays in plaintext; move it to {paths[1]}, and repeat this command"
            )
    return warnings


def _describe_unmoved(tokens: dict[str, Any], config: dict[str, Any], paths: Sequence[str]) -> list[str]:
    """Return a warning for each token that is left in the file of tokens."""
    warnings = []
    for name, table in _list_tables(tokens).items():
        if "token" not in table:
            continue
        settings = _list_tables(config).get(name, {})
        if _PROVIDER in settings:
            reason = f"that registry has its own {_PROVIDER}"
        elif name != "crates.io" and "index" not in settings:
            reason = f"{paths[0]} has no index for that registry"
        else:
            reason = "it is not on a `token = …` line of its own, as `cargo login` writes it"
        warnings.append(f"{paths[1]}: the token for {name} stays in plaintext, because {reason}")
    return warnings


def _list_tables(document: dict[str, Any]) -> dict[str, dict[str, Any]]:
    """Return the table of each registry in one of cargo's files, by the registry's name."""
    tables = {"crates.io": document.get("registry", {}), **document.get("registries", {})}
    return {name: table for name, table in tables.items() if isinstance(table, dict)}


def _find_registries(config: dict[str, Any]) -> dict[tuple[str, ...], str]:
    """The index of each registry that asks the global providers, by the path of its table."""
    known: dict[tuple[str, ...], str] = {} if _PROVIDER in config.get("registry", {}) else {("registry",): "crates.io"}
    for name, settings in config.get("registries", {}).items():
        if isinstance(settings, dict) and "index" in settings and _PROVIDER not in settings:
            known["registries", name] = str(settings["index"])
    return known


def _spell_table(table: tuple[str, ...]) -> list[str]:
    return [".".join(table), *(f'registries."{name}"' for name in table[1:])]


def _normalize_index(index: str) -> str:
    """Return an index as cargo gives it to a provider. It respells only a git index over HTTP, not a sparse one."""
    url = _HTTP_URL.fullmatch(index)
    if url is None:
        return index
    scheme, login, host, path = url.groups("")
    default_port = ":443" if scheme.lower() == "https" else ":80"
    return f"{scheme.lower()}://{login}{host.lower().removesuffix(default_port)}{path}"


def _find_entry_name(index: str, stored_names: Sequence[str]) -> str | None:
    """Return a registry's entry. That for ``sparse+https://a.example/`` may be named after ``https://a.example``."""
    for spelling in (_normalize_index(index), index, index.removeprefix("sparse+").rstrip("/")):
        name = format_credential_name("cargo", spelling)
        if name in stored_names:
            return name
    return None


def _insert_token(text: str, table: tuple[str, ...], token: str) -> str:
    """Return the file of tokens with one more in this table, which is added if it is missing."""
    if has_header(text, table):
        return set_value(text, (*table, "token"), token)
    return append_block(text, f"[{'.'.join(table)}]\ntoken = {format_toml_value(token)}\n")


def _without_provider(text: str) -> str:
    """Return the configuration without our provider."""
    # If ours stands between two others, one of its commas stays.
    reverted = _OWN.sub(lambda provider: "," if provider[1] and provider[2] else "", text)
    if reverted == text:
        return text
    # A list that is left with only "cargo:token" is Cargo's default, and needs no line.
    return drop_lines(reverted, lambda line: _DEFAULT.fullmatch(line.strip()))


def _without_tokens(text: str | None, path: str, config: dict[str, Any]) -> tuple[str | None, dict[str, str]]:
    """The file of tokens without those of registries whose index is known, and these tokens."""
    known = {spelling: index for table, index in _find_registries(config).items() for spelling in _spell_table(table)}
    values: dict[str, str] = {}
    left, place = [], None
    for line in (text or "").splitlines(keepends=True):
        if header := re.match(r"\s*\[\s*(.+?)\s*\]", line):
            place = known.get(header[1])
        if place is not None and re.match(r"\s*token\s*=", line):
            token = str(_read(line, path)["token"])
            # An entry is named after the index, so two accounts there would end up with one token.
            if values.setdefault(format_credential_name("cargo", _normalize_index(place)), token) != token:
                raise setting_conflict_error(path, "two registries with the same index have different tokens")
            if (comment := _TOKEN_COMMENT.match(line)) and should_keep_comment(comment[1]):
                left.append(comment[1])
        else:
            left.append(line)
    return ("".join(left) if values else text), values


def _read(text: str, path: str) -> dict[str, Any]:
    try:
        return tomllib.loads(text)
    except tomllib.TOMLDecodeError:
        raise CorruptError(f"{path} is not valid TOML", hint="fix the file, then try again") from None
