"""npm: it asks no helper, but reads a global file besides the user's, and `run` can give it another one.

A file of ours lists the moved logins in npm's own form, with references in the place of values.  `run` puts the values
in.  The user's file keeps a comment where a login was, and nothing that a program could stumble over: a variable there
stops Yarn 1, and makes pnpm before 11 ignore the whole file, with the company's registry.  The comment alone would not
do, since `npm config set` and `npm login` write the file anew without any.  Without `run`, npm has no token.
"""

import re
import sys
from collections.abc import Callable, Sequence
from typing import Final

from factorywager.errors import ConflictError
from factorywager.flow import Flow
from factorywager.model import Ref
from factorywager.model.credential_request import format_credential_name, parse_credential_name
from factorywager.model.ref import HELPERS_SERVICE
from factorywager.model.reference import SCHEME, format_reference
from factorywager.running.npm_files import LEGACY_REFERENCE, LOGIN_LINE, list_missing_variables, list_npm_files
from factorywager.system.processes import python_argv
lazy from factorywager.formats.tool_files.npmrc import parse_npmrc_value, quote_npmrc_value

from .change import LoginCall, ToolChange, ToolLogin, append_block, expect_output, setting_conflict_error
from .logins import StoredLogins

PROGRAM: Final = "factorywager"
SETTING: Final = re.compile(rf"^//\S+={SCHEME}|^[^;#\n]*\$\{{{SCHEME}", re.MULTILINE)

DEFAULT_REGISTRY: Final = "registry.npmjs.org"

_UNSCOPED_LOGIN: Final = re.compile(r"\s*(?:_authToken|_auth|_password)\s*=(?!.*\$\{)\s*\S")
_PRINTENV: Final = "import os, sys; sys.stdout.buffer.write(os.fsencode(os.environ[sys.argv[1]]))"

paths = list_npm_files


def change(paths: Sequence[str], texts: Sequence[str | None], places: Sequence[str], program: str) -> ToolChange:
    listed, text = texts
    chosen = [normalize_registry(place) for place in places]
    plaintext: list[re.Match[str]] = []
    seen = {}

    def moved(match: re.Match[str]) -> str:
        _, place, key, value, _ = match.groups()
        if chosen and place not in chosen:
            return match[0]
        if "${" not in value:
            plaintext.append(match)
        elif not LEGACY_REFERENCE.fullmatch(value):
            if chosen:
                raise _make_variable_error(paths[1], place)
            return match[0]
        seen[place, key] = True
        return f"; `fw run` has //{place}/:{key}"

    if text is not None:
        text = LOGIN_LINE.sub(moved, text)
    # The last value stays in use, and npm prefers `//host/:_authToken` to `//host:_authToken` wherever it stands.
    plaintext.sort(key=lambda login: "/:_" in login[1])
    removed = [(_entry(login[2], login[3]), parse_npmrc_value(login[4])) for login in plaintext]

    known = {*list_moved_registries(listed or ""), *(place for place, _ in seen)}
    missing = [place for place in chosen or ([] if known else [DEFAULT_REGISTRY]) if place not in known]
    for place, key in [*seen, *((place, "_authToken") for place in missing)]:
        listed = append_block(listed, f"//{place}/:{key}={_reference(place, key)}\n")
    advice = (
        "npm does not support credential helpers, so run it as `fw run npm …` whenever it needs a token. Yarn 1 "
        "and Bun read the same file and no longer have a token; the same goes for pnpm before 11, except on Linux. "
        "To undo this, run `fw integrate npm --undo`."
    )
    unmoved = _describe_unmoved(paths[1], text or "")
    entry = _entry(missing[-1], "_authToken") if missing else None
    return ToolChange((listed, text), dict(removed), entry, advice=advice, removed=removed, unmoved=unmoved)


def revert(paths: Sequence[str], texts: Sequence[str | None], logins: StoredLogins) -> Flow[Sequence[str | None]]:
    return restore_tokens(texts, logins, lambda place, name: logins.was_moved(name) or not logins.is_partial)


def restore_tokens(
    texts: Sequence[str | None], logins: StoredLogins, is_chosen: Callable[[str, str], bool]
) -> Flow[Sequence[str | None]]:
    """Move logins from our list back to the user's file, chosen by their registry and the name of their entry."""
    listed, npmrc = (text or "" for text in texts)
    references = [login for login in LOGIN_LINE.finditer(listed) if login[4].startswith(SCHEME)]
    keys_in_npmrc = set()
    for login in LOGIN_LINE.finditer(npmrc):
        # Earlier versions wrote their references into the user's file.
        if LEGACY_REFERENCE.fullmatch(login[4]):
            references.append(login)
        else:
            keys_in_npmrc.add(login.group(2, 3))

    for reference in references:
        place, key = reference.group(2, 3)
        name = _entry(place, key)
        if not is_chosen(place, name):
            continue

        # A token that `npm login` has written since is kept, so only our lines are removed.
        value = None
        if (place, key) not in keys_in_npmrc:
            value = yield from logins.read(name)
            keys_in_npmrc.add((place, key))
        line = "" if value is None else f"//{place}/:{key}={quote_npmrc_value(value)}\n"
        listed = listed.replace(f"{reference[0]}\n", "")
        npmrc = _replace_placeholder(npmrc, reference, line)

    should_npmrc_exist = bool(npmrc) or texts[1] is not None
    return listed or None, npmrc if should_npmrc_exist else None


def calls(login: ToolLogin, paths: Sequence[str], texts: Sequence[str | None]) -> Sequence[LoginCall]:
    place, key = parse_credential_name("npm", login.entry) or ("", "")
    key = key or "_authToken"
    reference = list_missing_variables(texts[0] or "", texts[1] or "").get(f"npm_config_//{place}/:{key}")
    # Only a line with a variable stays in the user's file, and npm would prefer it to the stored login.
    if reference is None:
        raise _make_variable_error(paths[1], place)
    check_output = expect_output(login.value)
    name = f"npm_config_{key}"  # a shell would drop one with slashes, and our program may be started by a script
    if sys.platform == "win32":  # it has no printenv
        argv, shown = python_argv("-c", _PRINTENV, name), "factorywager run"
    else:
        argv, shown = ["printenv", name], ""
    return (LoginCall(("factorywager", "run", "--", *argv), check_output, environment={name: reference}, name=shown),)


def normalize_registry(place: str) -> str:
    """A registry as npm's files name it: without scheme."""
    return place.partition("://")[2].strip("/") if "://" in place else place.strip("/")


def list_moved_registries(listed: str) -> list[str]:
    """The registries whose logins `run` has."""
    return [place for _, place, _, value, _ in LOGIN_LINE.findall(listed) if value.startswith(SCHEME)]


def _describe_unmoved(path: str, text: str) -> list[str]:
    """Return a warning for each credential that does not name its registry, as npm before 9 accepted it."""
    return [
        f"{path}:{number}: this credential stays in plaintext, because it names no registry; "
        "put //HOST/: before it, and repeat this command"
        for number, line in enumerate(text.splitlines(), 1)
        if _UNSCOPED_LOGIN.match(line)
    ]


def _replace_placeholder(npmrc: str, reference: re.Match[str], line: str) -> str:
    """Return the user's file with a line in place of our comment, or of an earlier version's reference."""
    place, key = reference.group(2, 3)
    comment = rf"; `\w+ run` has {re.escape(f'//{place}/:{key}')}"
    placeholder = re.search(rf"^(?:{comment}|{re.escape(reference[0])})$\n?", npmrc, re.MULTILINE)
    # `npm config set` rewrites the file without comments.
    if placeholder is None:
        return append_block(npmrc, line)
    # A second token for the registry has left a comment too.
    rest = re.sub(rf"(?m)^{comment}$\n?", "", npmrc[placeholder.end() :])
    return f"{npmrc[: placeholder.start()]}{line}{rest}"


def _make_variable_error(path: str, place: str) -> ConflictError:
    return setting_conflict_error(path, f"the credentials for {place} already come from an environment variable")


def _entry(place: str, key: str) -> str:
    return format_credential_name("npm", place, "" if key == "_authToken" else key)


def _reference(place: str, key: str) -> str:
    return format_reference(Ref(HELPERS_SERVICE, _entry(place, key)))
