"""The files of ``git credential-store``: take the logins out of them, and write them back."""

import re
from collections.abc import Collection, Mapping, Sequence
from typing import Final
from urllib.parse import quote, unquote

from factorywager.addons.integrations.helpers.git import TOKEN_FILLER, TOKEN_USER, normalize_account
from factorywager.detection.login import decodes_as_utf8
from factorywager.errors import ArgumentValueError
from factorywager.flow import Flow
from factorywager.model.credential_request import format_credential_name

from .change import append_block
from .git_config import GitSetting, asks_by_path, covers_url
from .logins import StoredLogins

# A line of `git credential-store`, which encodes each part (git's builtin/credential-store.c, store_credential_file).
_LOGIN: Final = re.compile(r"([a-z][a-z0-9+.-]*://)([^:@/]*):([^@/]*)@([^@/]+)(?:/(.*))?")
_ANY_LOGIN: Final = re.compile(r"://[^/\s]*:[^/\s]*@")


def extract_logins(
    texts: Sequence[str | None], urls: Sequence[str], other_hosts: Collection[str], settings: Sequence[GitSetting]
) -> tuple[list[str | None], dict[str, str], list[tuple[str, str]]]:
    """Return what stays in each file of `git credential-store`, and the ``values`` and ``removed`` of the change.

    Args:
        urls: the hosts whose logins move; empty for all.
        other_hosts: the hosts for which git asks another program.
    """
    remaining_texts: list[str | None] = []
    values: dict[str, str] = {}
    removed: list[tuple[str, str]] = []
    for text in texts:
        if text is None:
            remaining_texts.append(None)
            continue

        remaining_lines = []
        for line in text.splitlines(keepends=True):
            entries = _plan_entries(line, urls, other_hosts, values, settings)
            if not entries:
                remaining_lines.append(line)
                continue
            # The first entry is the line's own. A second one is only a copy for its host.
            removed.append(next(iter(entries.items())))
            # Git takes the first of two logins for the same place, and looks into the first file first.
            for name, password in entries.items():
                values.setdefault(name, password)
        remaining_texts.append("".join(remaining_lines))
    return remaining_texts, values, removed


def _plan_entries(
    line: str,
    urls: Sequence[str],
    other_hosts: Collection[str],
    earlier_values: Mapping[str, str],
    settings: Sequence[GitSetting],
) -> dict[str, str]:
    """Return the entries that replace a line of `git credential-store`. There are none if the line must stay."""
    login = _LOGIN.fullmatch(line.strip())
    if login is None:
        return {}
    host = f"{login[1]}{unquote(login[4])}"
    if any(covers_url(other_host, host) for other_host in other_hosts):
        return {}
    if urls and host not in urls:
        return {}

    if not decodes_as_utf8(f"{login[2]}:{login[3]}"):
        raise ArgumentValueError(
            f"git's saved login for {host} is not UTF-8, so it cannot be moved; nothing was changed",
            hint="change that password, or remove its line from git's credentials file, then try again",
        )

    # An entry cannot record an empty username, and servers that take one take any.
    user, password = normalize_account(unquote(login[2]) or TOKEN_USER, unquote(login[3]))
    path = unquote(login[5] or "").strip("/")
    places = [f"{host}/{path}" if path else host]
    # When git asks for a.example without a path, it also takes a line for a.example/team.
    if not asks_by_path(settings, host):
        places.append(host)
    names = [format_credential_name("git", place, user) for place in places]

    if not password:
        return {}
    # Two tokens without a username would have the same entry, so the second one would be lost.
    if not user and earlier_values.get(names[0], password) != password:
        return {}
    return dict.fromkeys(names, password)


def has_logins(texts: Sequence[str | None], urls: Sequence[str], others: Collection[str]) -> bool:
    """Whether the files of `git credential-store` still have a login that git can no longer get."""
    return any(
        any(covers_url(url, line) for url in urls or [""]) and not any(covers_url(url, line) for url in others)
        for text in texts
        for line in (text or "").split()
    )


def describe_unmoved(paths: Sequence[str], texts: Sequence[str | None]) -> list[str]:
    """Return a warning for each login that is left in the files of `git credential-store`."""
    return [
        f"{path}:{number}: this login stays in plaintext, because git would not get it from the store"
        for path, text in zip(paths, texts, strict=True)
        for number, line in enumerate((text or "").splitlines(), 1)
        if _ANY_LOGIN.search(line)
    ]


def read_password(name: str, logins: StoredLogins) -> Flow[str | None]:
    """Return an entry's password for git's file, or ``None`` after noting why there is none."""
    value = yield from logins.read(name, multiline=True)
    if value is None:
        return None

    # The file has no place for attributes. A login works without these two, but not without `authtype=Bearer`.
    password, *attributes = value.splitlines()
    if all(attribute.startswith(("password_expiry_utc=", "oauth_refresh_token=")) for attribute in attributes):
        return password
    logins.omit(name, "git's credentials file cannot hold such a value")
    return None


def choose_login_file(paths: Sequence[str], texts: Sequence[str | None], logins: StoredLogins) -> int:
    """Return the index of the file that gets the logins: ``~/.git-credentials``, unless only the other was in use."""
    were_in_use = [path in logins.changed for path in paths] if logins.moved else [text is not None for text in texts]
    return 1 if were_in_use == [False, True] else 0


def append_logins(text: str | None, passwords: Mapping[tuple[str, str], str], logins: StoredLogins) -> str | None:
    """Return a file of `git credential-store` with lines for these passwords, which are keyed by URL and user."""
    for (place, user), password in passwords.items():
        # A line for a.example/team answers for a.example too, so it was stored under both names. It returns only once.
        places_with_path = (
            other_place
            for (other_place, other_user), other_password in passwords.items()
            if other_place.startswith(f"{place}/") and (other_user, other_password) == (user, password)
        )
        scheme, _, rest = next(places_with_path, place).partition("://")
        login = f"{quote(user or 'x-access-token', safe='')}:{quote(password, safe='')}"
        # A token without a user can have come from the file only as the username, which a remote's URL may repeat.
        if not user and logins.was_moved(format_credential_name("git", place)):
            login = f"{quote(password, safe='')}:{TOKEN_FILLER}"
        text = append_block(text, f"{scheme}://{login}@{quote(rest, safe='/:')}\n")
    return text
