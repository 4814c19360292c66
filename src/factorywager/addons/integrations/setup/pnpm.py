"""pnpm: it starts a program for the token of a registry that its file names.

The line stands in pnpm's own file, because npm 12 refuses it in ``.npmrc``.  pnpm 11.0 to 11.12 takes it only there,
and every command fails that finds it elsewhere (``config/reader``, TOKEN_HELPER_IN_PROJECT_CONFIG).  Earlier versions
do not read pnpm's own file.  So pnpm itself is asked.  npm and pnpm have one entry for a registry.
"""

import re
from collections.abc import Mapping, Sequence
from typing import Final

from factorywager.errors import ArgumentValueError
from factorywager.flow import Flow
from factorywager.formats.tool_files.npmrc import parse_npmrc_value, quote_npmrc_value
from factorywager.model.credential_request import format_credential_name, parse_credential_name

from . import npm
from .change import Exists, LoginCall, ToolChange, ToolLogin, append_block, expect_output, setting_conflict_error
from .logins import StoredLogins
from .windows import shorten_directory, use_slashes

PROGRAM: Final = npm.PROGRAM
SETTING: Final = re.compile(r"^//\S+:tokenHelper\s*=.*factorywager", re.MULTILINE)

_TOKEN: Final = re.compile(r"^[ \t]*//(\S+?)/?:_authToken[ \t]*=[ \t]*(\S.*?)[ \t\r]*(?:\n|\Z)", re.MULTILINE)
_HINT: Final = "update pnpm to 11.13 or later, or run `fw integrate npm` and start pnpm with `fw run pnpm …`"
_ADVICE: Final = "pnpm prefers the stored token to one for the same registry in a project's .npmrc."
_HELPER: Final = re.compile(r"^//(\S+?)/?:tokenHelper[ \t]*=[ \t]*(\S.*?)[ \t\r]*$", re.MULTILINE)


def paths(environment: Mapping[str, str], home: str, exists: Exists) -> Sequence[str]:
    """pnpm's own file for logins, and npm's."""
    directory = environment.get("XDG_CONFIG_HOME") or f"{home}/.config"
    config_dir = f"{directory}/pnpm"
    preferences = f"{home}/Library/Preferences"  # macOS
    if not environment.get("XDG_CONFIG_HOME"):
        if local := environment.get("LOCALAPPDATA"):  # Windows
            config_dir = f"{local}/pnpm/config"
        elif exists(preferences):
            config_dir = f"{preferences}/pnpm"
    return (f"{config_dir}/auth.ini", *npm.paths(environment, home, exists))


def change(paths: Sequence[str], texts: Sequence[str | None], places: Sequence[str], program: str) -> ToolChange:
    program = use_slashes(shorten_directory(program) if " " in program else program)
    if " " in program:
        raise ArgumentValueError(
            "pnpm cannot run a token helper whose path contains a space",
            hint="install FactoryWager in a directory without spaces",
        )
    pnpm_text, listed, shared = (text or "" for text in texts)
    chosen = [npm.normalize_registry(place) for place in places]
    # Our helper would override a token from a variable, and have none.
    existing = [*_list_plaintext_registries(pnpm_text + "\n" + shared), *npm.list_moved_registries(listed)]
    helpers = dict(_HELPER.findall(pnpm_text))
    wanted = list(dict.fromkeys(chosen or existing or helpers or [npm.DEFAULT_REGISTRY]))
    removed: list[tuple[str, str]] = []

    def moved(match: re.Match[str]) -> str:
        if match[1] not in wanted or "${" in match[2]:
            return match[0]
        removed.append((format_credential_name("npm", match[1]), parse_npmrc_value(match[2])))
        return ""

    pnpm_text = _TOKEN.sub(moved, pnpm_text)
    for place in wanted:
        line = f"{program} helper pnpm {place}"
        if helpers.get(place, line) != line:
            raise setting_conflict_error(paths[0], f"{place} already uses the token helper {helpers[place]}")
        pnpm_text = append_block(pnpm_text, f"//{place}/:tokenHelper={line}\n")
    kept = [place for place in _list_plaintext_registries(shared) if place in wanted]
    of_npm = texts[1:]
    if kept:
        change = npm.change(paths[1:], of_npm, kept, program)
        removed += change.removed
        of_npm = change.texts
    values = dict(removed)
    entry = format_credential_name("npm", wanted[0])
    return ToolChange((pnpm_text, *of_npm), values, None if entry in values else entry, advice=_ADVICE, removed=removed)


def revert(paths: Sequence[str], texts: Sequence[str | None], logins: StoredLogins) -> Flow[Sequence[str | None]]:
    pnpm_text, listed, shared = (text or "" for text in texts)
    places_with_token = {place for text in (pnpm_text, shared) for place, _ in _TOKEN.findall(text)}
    places_for_npmrc = set()
    for helper in _HELPER.finditer(pnpm_text):
        place, command = helper.groups()
        name = format_credential_name("npm", place)
        # Another program's helper stays, and so does ours with added options.
        if not command.endswith(f" helper pnpm {place}"):
            continue

        token = None
        is_listed_for_npm = place in npm.list_moved_registries(listed)
        if is_listed_for_npm and logins.may_have_moved(name) and not logins.was_elsewhere(name, paths[2]):
            # `fw integrate pnpm` took this token from `.npmrc`, so it returns there.
            places_for_npmrc.add(place)
        elif is_listed_for_npm and not logins.was_moved(name):
            logins.omit(name, "`fw integrate npm` moved it, and `fw integrate npm --undo` restores it")
        elif place not in places_with_token:
            # Neither file has got a token since the setup, so the stored one replaces the helper in `auth.ini`.
            token = yield from logins.read(name)

        line = "" if token is None else f"//{place}/:_authToken={quote_npmrc_value(token)}\n"
        pnpm_text = re.sub(rf"(?m)^{re.escape(helper[0])}$\n?", line.replace("\\", "\\\\"), pnpm_text)

    npm_texts = yield from npm.restore_tokens(texts[1:], logins, lambda place, _: place in places_for_npmrc)
    return pnpm_text, *npm_texts


def calls(login: ToolLogin, paths: Sequence[str], texts: Sequence[str | None]) -> Sequence[LoginCall]:
    place, key = parse_credential_name("npm", login.entry) or ("", "")
    if key:  # only a token has a helper
        return npm.calls(login, paths[1:], texts[1:])
    line = dict(_HELPER.findall(texts[0] or ""))[place]
    words = ("pnpm", "config", "get", f"//{place}/:tokenHelper")
    return (
        LoginCall(words, expect_output(line), environment={"COREPACK_ENABLE_NETWORK": "0"}, hint=_HINT, checks=True),
        LoginCall(line.split(), expect_output(login.value)),
    )


def _list_plaintext_registries(text: str) -> list[str]:
    return [place for place, token in _TOKEN.findall(text) if "${" not in token]
