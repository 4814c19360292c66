"""Git: a section of its own at the end of the user's configuration (git-config(1), gitcredentials(7)).

What ``git credential-store`` keeps in plain text for the same hosts goes to the store.
"""

from __future__ import annotations

import re
from collections.abc import Collection, Mapping, Sequence
from itertools import takewhile
from typing import Final
from urllib.parse import quote, unquote

from ....errors import ArgumentValueError, ConflictError
from ....flow import Flow
from ....model.credential_request import format_credential_name, parse_credential_name
from ..helpers.git import normalize_account
from . import git_helpers
from .change import Exists, LoginCall, ToolChange, ToolLogin, append_block, drop_lines, setting_conflict_error
from .git_config import GitConfig, GitSetting, covers_url, list_helpers, read_config
from .git_helpers import HELPER_KEY, OWN_HELPER, is_custom_store, is_default_store, is_own
from .logins import StoredLogins

PROGRAM: Final = git_helpers.PROGRAM
SETTING: Final = re.compile(r"^[^#;\n]*\b(?i:helper)\s*=.*factorywager", re.MULTILINE)

# A line of `git credential-store`, which encodes each part (git's builtin/credential-store.c, store_credential_file).
_LOGIN: Final = re.compile(r"(https?://)([^:@/]+):([^@/]*)@([^/]+)(?:/(.*))?")
_PATH: Final = re.compile(rf"/[\w/.+@%:, -]*/{PROGRAM}")  # what a shell reads as it is, but for spaces
_SECTION_START: Final = re.compile(r"(?:^|(?<=\ufeff))(?=[ \t]*\[)", re.MULTILINE)
_PIN_MARK: Final = "# the default account, from `fw integrate git`"
# Our helper without options, and the empty value above it.
_OWN_LINES: Final = re.compile(
    rf'^(?:[ \t]*helper *= *\n)?[ \t]*helper *= *"?(?:{OWN_HELPER}|[^\n!]*{PROGRAM})"?[ \t]*(?:\n|\Z)', re.MULTILINE
)
_HEADER: Final = re.compile(r'[ \t]*\[(?i:credential)(?: +"(.*)")?\]')
_NEEDS_QUOTES: Final = re.compile(r"[#;]|^\s|\s$")
_URL: Final = re.compile(r'[a-z][a-z0-9+.-]*://[^\s"\\]+')
_NO_GIT: Final = (
    "git is not in PATH, so its other credential helpers could not be listed. Any that were configured "
    "are now disabled. To undo this, run `fw integrate git --undo`"
)


def paths(environment: Mapping[str, str], home: str, exists: Exists) -> Sequence[str]:
    """The file that `git config --global` writes, and the two of `git credential-store`."""
    if environment.get("APPDATA"):  # git-for-windows, compat/mingw.c, setup_windows_environment
        shared = environment.get("HOMEDRIVE", "") + environment.get("HOMEPATH", "")
        is_usable = shared and exists(shared) and not shared.lower().endswith("system32")
        home = environment.get("HOME") or (shared if is_usable else home)
    others = f"{environment.get('XDG_CONFIG_HOME') or f'{home}/.config'}/git"
    roaming = f"{environment.get('APPDATA')}/Git"  # git-for-windows, path.c, xdg_config_home_for
    if environment.get("APPDATA") and not environment.get("XDG_CONFIG_HOME") and exists(f"{roaming}/config"):
        others = roaming
    kept = (f"{home}/.git-credentials", f"{others}/credentials")
    if override := environment.get("GIT_CONFIG_GLOBAL"):
        return (override, *kept)
    default_path = f"{home}/.gitconfig"
    other = f"{others}/config"
    return (other if exists(other) and not exists(default_path) else default_path, *kept)


def plan_change(
    paths: Sequence[str],
    texts: Sequence[str | None],
    places: Sequence[str],
    program: str,
    environment: Mapping[str, str],
) -> Flow[ToolChange]:
    if (texts[0] or "").rstrip("\r\n").endswith("\\"):
        raise setting_conflict_error(paths[0], "the last line ends with a backslash")
    return change(paths, texts, places, program, (yield from read_config(environment)))


def change(
    paths: Sequence[str],
    texts: Sequence[str | None],
    places: Sequence[str],
    program: str,
    config: GitConfig | None = None,
) -> ToolChange:
    text = texts[0] or ""
    urls = [_normalize_url(place) for place in places]
    known = config or GitConfig()
    host_helpers = {} if urls else git_helpers.find_host_helpers(known, paths)

    sections = _plan_own_sections(text, urls, program, config)
    if sections:
        # Our section would disable the helpers for single hosts, so they are repeated below it.
        for url, helpers in host_helpers.items():
            sections[url] = [helper.value for helper in helpers]
    text, added = _append_sections(text, sections, paths[0])
    disabled = git_helpers.find_disabled(known, added)
    _reject_custom_store(disabled, paths)

    values: dict[str, str] = {}
    left = [_without_logins(logins, urls, host_helpers, values, _asks_by_path(known)) for logins in texts[1:]]
    text = _pin_default_users(text, values, known.general, paths[0])

    # Nobody misses `git credential-store` if each login that git took from it has moved.
    if not _has_logins(left, urls, _list_hosts_without_store(host_helpers, known, paths)):
        disabled = [helper for helper in disabled if not is_default_store(helper, paths)]

    advice, warnings = _report_disabled(disabled, known, paths, has_moved_logins=bool(values))
    for warning, fix in git_helpers.find_overrides(known, added):
        warnings.append(f"{warning}; to change that, {fix}")
    return ToolChange((text, *left), values, advice=advice if config else _NO_GIT, warnings=warnings)


def revert(paths: Sequence[str], texts: Sequence[str | None], logins: StoredLogins) -> Flow[Sequence[str | None]]:
    settings = ((yield from read_config(logins.environment)) or GitConfig()).general
    elsewhere = "".join(
        _format_section(each.url, [each.value])
        for each in settings
        if each.origin != paths[0] and each.key == HELPER_KEY
    )
    text, urls, order = _without_sections(texts[0] or "", (yield from logins.list_names("git")), elsewhere)
    kept = list(texts[1:])
    existing: dict[str, str] = {}
    for each in kept:
        _without_logins(each, (), (), existing, by_path=False)
    accounts = {name: parse_credential_name("git", name) or ("", "") for name in order if name not in existing}
    lines: dict[tuple[str, str], str] = {}
    for name, (place, user) in accounts.items():
        if not any(covers_url(url, place) for url in urls):
            continue
        # Plaintext is of use only to `git credential-store`.
        existed = logins.was_moved(name) or (logins.moved is None and kept != [None, None])
        if not existed and not _uses_store(place, paths, settings):
            logins.omit(name, "git has no file for it, and will prompt")
        elif (value := (yield from logins.read(name, multiline=True))) is not None:
            password, *attributes = value.splitlines()
            if all(each.startswith(("password_expiry_utc=", "oauth_refresh_token=")) for each in attributes):
                lines[place, user] = password
            else:
                logins.omit(name, "git's credentials file cannot hold such a value")
    used = [path in logins.changed for path in paths[1:]] if logins.moved else [each is not None for each in kept]
    at = 1 if used == [False, True] else 0
    for (place, user), password in lines.items():
        # A line with a path answers for the host too, and was stored under both names.
        if not any(each[0].startswith(f"{place}/") and (each[1], lines[each]) == (user, password) for each in lines):
            scheme, _, rest = place.partition("://")
            login = f"{quote(user or 'x-access-token', safe='')}:{quote(password, safe='')}"
            kept[at] = append_block(kept[at], f"{scheme}://{login}@{quote(rest, safe='/:')}\n")
    return text, *kept


def calls(login: ToolLogin, paths: Sequence[str], texts: Sequence[str | None]) -> Sequence[LoginCall]:
    url, user = parse_credential_name("git", login.entry) or ("", "")
    scheme, _, rest = url.partition("://")
    host, _, path = rest.partition("/")
    attributes = {"protocol": scheme, "host": host, "path": path, "username": user}
    request = "".join(f"{key}={value}\n" for key, value in attributes.items() if value) + "\n"
    # An empty GIT_ASKPASS keeps git from starting any other (git's prompt.c).
    quiet = {"GIT_TERMINAL_PROMPT": "0", "GIT_ASKPASS": "", "GCM_INTERACTIVE": "never"}

    def check_output(output: str) -> bool:
        return f"password={login.value}" in output.split("\n")

    command = ("git", *(("-c", "credential.useHttpPath=true") if path else ()), "credential", "fill")
    return (LoginCall(command, check_output, request, quiet), LoginCall((PROGRAM, "get"), check_output, request))


def _plan_own_sections(text: str, urls: Sequence[str], program: str, config: GitConfig | None) -> dict[str, list[str]]:
    """Return our helper for each URL that does not use it yet. The empty URL stands for all."""
    # By its path: cron, and what a desktop starts, have a PATH without it.  Earlier versions wrote the name.
    helper = program.replace(" ", "\\ ") if _PATH.fullmatch(program) else OWN_HELPER
    sections = {}
    for url in urls or [""]:
        is_written = any(_format_section(url, [spelling]) in text for spelling in (helper, OWN_HELPER))
        is_disabled = config is not None and not any(map(is_own, list_helpers(config.general, url)))
        if not is_written or is_disabled:
            sections[url] = [helper]
    return sections


def _append_sections(text: str, sections: Mapping[str, Sequence[str]], path: str) -> tuple[str, list[GitSetting]]:
    """Return the text with a section for each URL's helpers, and the settings that git will read in them."""
    added = []
    for url, helpers in sections.items():
        if text and not text.endswith("\n"):
            text += "\n"
        text += _format_section(url, helpers)
        # The empty value disables the helpers above it: git asks all, and stores what it learns in each.
        added += [GitSetting(path, url, HELPER_KEY, value) for value in ("", *helpers)]
    return text, added


def _reject_custom_store(disabled: Sequence[GitSetting], paths: Sequence[str]) -> None:
    """Raise if the user's main file names a file of logins that would not move. Any other gets a warning."""
    for helper in disabled:
        if helper.origin == paths[0] and is_custom_store(helper, paths):
            problem = f"git keeps credentials in a custom file (helper = {helper.value})"
            error = setting_conflict_error(paths[0], problem)
            error.hint = f"move that file's lines to {paths[1]}, remove the helper setting, then try again"
            raise error


def _list_hosts_without_store(urls: Collection[str], config: GitConfig, paths: Sequence[str]) -> list[str]:
    """Return those of the URLs for which git does not ask `git credential-store`."""
    return [
        url for url in urls if not any(is_default_store(helper, paths) for helper in list_helpers(config.general, url))
    ]


def _report_disabled(
    disabled: Sequence[GitSetting], config: GitConfig, paths: Sequence[str], *, has_moved_logins: bool
) -> tuple[str | None, list[str]]:
    """Return the advice on how to copy the disabled helpers' logins, and a warning for each where that is unsafe."""
    copyable, warnings = [], []
    for helper in disabled:
        # People keep a work account apart with a file of its own, or with another helper under `includeIf`.
        is_for_some_repositories = helper in config.conditional and not is_default_store(helper, paths)
        if is_custom_store(helper, paths) or (is_for_some_repositories and has_moved_logins):
            warnings.append(git_helpers.describe_second_account(helper, paths))
        else:
            copyable.append(helper)
    advice = git_helpers.describe_disabled(copyable) if copyable else None
    return advice, warnings


def _without_sections(text: str, names: Sequence[str], elsewhere: str) -> tuple[str, list[str], list[str]]:
    """The text without what `change` added, the URLs that asked the store, and the entries in git's order.

    Args:
        elsewhere: the helpers of git's other files.
    """
    kept, urls, first = "", [], []
    for section in _SECTION_START.split(text):
        header, lines = _HEADER.match(section), section.splitlines()[1:]
        url = (header and header[1]) or ""
        if header and _OWN_LINES.search(section):
            urls.append(url)
            kept += drop_lines(_OWN_LINES.sub("\0\n", section), lambda line: line == "\0\n")
            continue
        users = {each[1]: name for name in names if (each := parse_credential_name("git", name)) and each[0] == url}
        chosen = [name for user, name in users.items() if lines == [f"\tusername = {_quote(user)}"]]
        helpers = [line.partition("=")[2] for line in lines[1:]] if lines[:1] == ["\thelper ="] else []
        is_copy = helpers and all(each in kept + elsewhere for each in helpers)
        if chosen and (_PIN_MARK in section or (urls and len(users) > 1)):  # from `_pin_default_users`
            first += chosen
        elif not (urls and url and is_copy):  # a host's own helper, repeated below ours
            kept += section
    return kept, urls, sorted(names, key=lambda name: name not in first)


def _uses_store(url: str, paths: Sequence[str], settings: Sequence[GitSetting]) -> bool:
    """Whether git will ask `git credential-store` for a URL, once our lines no longer disable it."""
    ours = {at - before for at, each in enumerate(settings) if is_own(each) for before in (0, 1)}
    others = [each for at, each in enumerate(settings) if at not in ours or (each.value and not is_own(each))]
    return any(is_default_store(each, paths) for each in list_helpers(others, url))


def _format_section(url: str, helpers: Sequence[str]) -> str:
    name = f'credential "{_escape(url)}"' if url else "credential"
    return "".join([f"[{name}]\n\thelper =\n", *(f"\thelper = {_quote(each)}\n" for each in helpers)])


def _escape(text: str) -> str:
    return text.replace("\\", "\\\\").replace('"', '\\"')


def _quote(value: str) -> str:
    """A value as `git config` writes it."""
    escaped = _escape(value).replace("\n", "\\n").replace("\t", "\\t")
    return f'"{escaped}"' if _NEEDS_QUOTES.search(value) else escaped


def _pin_default_users(text: str, values: Mapping[str, str], settings: Sequence[GitSetting], path: str) -> str:
    """Of several accounts for a place, git takes the first line's if a URL names none; the store keeps no order."""
    users: dict[str, list[str]] = {}
    for place, user in filter(None, (parse_credential_name("git", name) for name in values)):
        users.setdefault(place, []).append(user)
    usernames = [setting for setting in settings if setting.key == "credential.username"]
    comments, *sections = _SECTION_START.split(text)
    for place, (first, *more) in sorted(users.items(), reverse=True):  # git takes the last match, so hosts go on top
        # A login for any user comes first by itself.
        if more and first and not any(covers_url(setting.url, place) for setting in usernames):
            for earlier in takewhile(lambda each: each.origin != path, settings):
                if earlier in usernames and covers_url(place, earlier.url):
                    problem = f"{earlier.origin}: the default account for {place} would override a `username` there"
                    raise ConflictError(problem, hint=f"move that setting to {path}, then try again")
            sections.insert(0, f'[credential "{place}"] {_PIN_MARK}\n\tusername = {_quote(first)}\n')
    return "".join([comments, *sections])


def _asks_by_path(config: GitConfig) -> bool:
    """Whether git names the path of every repository (``credential.useHttpPath``)."""
    values = [each.value for each in config.general if each.key == "credential.usehttppath" and not each.url]
    return bool(values) and values[-1].lower() in ("true", "yes", "on", "1")


def _has_logins(texts: Sequence[str | None], urls: Sequence[str], others: Collection[str]) -> bool:
    """Whether the files of `git credential-store` still have a login that git can no longer get, such as for SMTP."""
    return any(
        any(covers_url(url, line) for url in urls or [""]) and not any(covers_url(url, line) for url in others)
        for text in texts
        for line in (text or "").split()
    )


def _without_logins(
    kept: str | None, urls: Sequence[str], others: Collection[str], values: dict[str, str], by_path: bool
) -> str | None:
    """The rest of a file of `git credential-store`; the logins that leave it are added to ``values``.

    Git takes the first of two logins for the same place, and looks into the first file first.  If it asks without a
    path, it takes one that has a path, too.

    Args:
        others: the hosts for which git asks another program.
    """
    left = []
    for line in (kept or "").splitlines(keepends=True):
        login = _LOGIN.fullmatch(line.strip())
        host = "" if login is None else f"{login[1]}{unquote(login[4])}"
        if login is None or any(covers_url(each, host) for each in others) or (urls and host not in urls):
            left.append(line)
            continue
        user, password = normalize_account(unquote(login[2]), unquote(login[3]))
        path = unquote(login[5] or "").strip("/")
        places = dict.fromkeys((f"{host}/{path}" if path else host, *(() if by_path else (host,))))
        names = [format_credential_name("git", place, user) for place in places]
        if not password or (not user and values.get(names[0], password) != password):
            left.append(line)  # a second token for any user would have the first one's name
            continue
        for name in names:
            values.setdefault(name, password)
    return kept if kept is None or len(left) == len(kept.splitlines()) else "".join(left)


def _normalize_url(place: str) -> str:
    url = place.rstrip("/") if "://" in place else f"https://{place}"
    if not _URL.fullmatch(url):
        raise ArgumentValueError("expected a host or URL, such as https://example.com")
    return url
