"""Git's other credential helpers: which ones our section keeps, which it disables, and which override it."""

from __future__ import annotations

import re
from collections.abc import Iterable, Sequence
from typing import Final

from .git_config import GitConfig, GitSetting, covers_url, list_helpers

PROGRAM: Final = "git-credential-factorywager"
OWN_HELPER: Final = "factorywager"
HELPER_KEY: Final = "credential.helper"

# A helper can be a shell command with a password in it.  A program with plain words after it has none.
_NAME: Final = r"""!?(?:'[^'=\n]+'|"[^"=\n]+"|(?:[\w/.:~@+-]|\\.)+)"""
_PROGRAM: Final = re.compile(rf"{_NAME}(?= |$)")
_PLAIN: Final = re.compile(rf"""(?:store|cache)(?: [^;&|`\n]*)?|{_NAME}(?: +(?:[a-z-]+|"?\$@"?))*""")
_UNQUOTED: Final = re.compile(r"[\w/.:-]+")


def is_own(helper: GitSetting) -> bool:
    return helper.value.partition(" ")[0] == OWN_HELPER or PROGRAM in helper.value


def is_default_store(helper: GitSetting, paths: Sequence[str]) -> bool:
    """Whether it is ``git credential-store`` with one of the files whose logins `integrate` moves."""
    name, _, options = helper.value.partition(" ")
    return name == "store" and options.partition("--file")[2].strip(" ='\"") in ("", "~/.git-credentials", *paths)


def is_custom_store(helper: GitSetting, paths: Sequence[str]) -> bool:
    """Whether it is ``git credential-store`` with a file whose logins `integrate` does not move."""
    return helper.value.startswith("store ") and not is_default_store(helper, paths)


def find_host_helpers(config: GitConfig, paths: Sequence[str]) -> dict[str, list[GitSetting]]:
    """The helpers for single hosts, such as gh's, by URL, wider URLs first.  They are repeated below our section.

    A command that may hold a password is not copied out of another file.
    """
    kept = {}
    urls = _list_urls(config.general)
    for url in sorted(urls, key=lambda url: sum(covers_url(each, url) for each in urls)):
        helpers = [
            each
            for each in list_helpers(config.general, url)
            if each.url and not (is_own(each) or is_default_store(each, paths) or each.value.split(" ")[0] == "cache")
            if each.origin == paths[0] or _PLAIN.fullmatch(each.value)
        ]
        if helpers:
            kept[url] = helpers
    return kept


def find_disabled(config: GitConfig, added: Sequence[GitSetting]) -> list[GitSetting]:
    """The helpers that git asks for some URL now, and no longer with these lines at the end of the user's file."""
    disabled = []
    for before in (config.general, *([each] for each in config.conditional)):
        for url in _list_urls([*before, *added]):
            after = {each.value for each in list_helpers([*before, *added], url)}
            disabled += [each for each in list_helpers(before, url) if each.value not in after and not is_own(each)]
    return list(dict.fromkeys(disabled))


def describe_disabled(helpers: Sequence[GitSetting]) -> str:
    values = {each.value for each in helpers}
    value = helpers[0].value if len(values) == 1 and _UNQUOTED.fullmatch(helpers[0].value) else "HELPER"
    return (
        f"git no longer uses {_describe(helpers)}, and will prompt for credentials that are only saved there. To "
        f"copy them to the store, fetch or push once with the old helper: `git -c credential.helper={value} push`. To "
        f"undo this, run `fw integrate git --undo`"
    )


def describe_second_account(helper: GitSetting, paths: Sequence[str]) -> str:
    """The warning for a disabled helper that may have another account than the store for the same host.

    The advice of `describe_disabled` would do harm: the store answers first, and git saves that in the old helper.
    """
    warning = (
        f"git no longer uses {_describe([helper])}. If the store has another account for the same host, git logs in "
        "with that one, without asking. To go back, run `fw integrate git --undo`"
    )
    if not is_custom_store(helper, paths):
        return warning
    return (
        f"{warning}. To move accounts with different usernames, then copy that file's lines to the end of {paths[1]}, "
        f"replace the `helper` lines in {_describe_origin(helper)} with `username = NAME`, put the other account's "
        '`username` under `[credential "https://HOST"]` at the top of your global git configuration, '
        "and run `fw integrate git`"
    )


def find_overrides(config: GitConfig, added: Sequence[GitSetting] = ()) -> list[tuple[str, str]]:
    """The settings that git reads after ours in the current directory, each as a warning and its fix."""
    earlier = {each.origin for each in (*config.general, *config.conditional)}
    end = max((at + 1 for at, each in enumerate(config.here) if each.origin in earlier), default=0)
    settings = [each for each in (*config.here[:end], *added, *config.here[end:]) if each.key == HELPER_KEY]
    found = []
    for url in _list_urls(settings):
        matching = [each for each in settings if covers_url(each.url, url)]
        if not any(map(is_own, matching)):
            continue
        helpers = list_helpers(matching, url)
        others = [each for each in helpers if not is_own(each)]
        if len(others) == len(helpers):
            reset = next(each for each in reversed(matching) if not each.value)
            if reset.url and reset.origin in (*earlier, *(each.origin for each in added)):
                continue  # a host that keeps its own helper
            description = _describe(others) or "no helper"
            fix = f"remove the empty credential.helper from {_describe_origin(reset)}"
            found.append(
                (f"git uses {description} instead of the store{f' for {reset.url}' if reset.url else ''}", fix)
            )
        else:
            for each in others:
                warning = f"git also uses {_describe([each])} and saves credentials there"
                found.append((warning, f"remove that helper from {_describe_origin(each)}"))
    return list(dict.fromkeys(found))


def _list_urls(settings: Iterable[GitSetting]) -> list[str]:
    return list(dict.fromkeys(each.url for each in settings if each.key == HELPER_KEY))


def _describe(helpers: Iterable[GitSetting]) -> str:
    names = []
    for each in helpers:
        name = each.value
        if not _PLAIN.fullmatch(name):
            program = _PROGRAM.match(name)
            name = f"{program[0]} …" if program else "a shell command"
        host = re.sub(r"[^/]*@", "", each.url)  # the user can be a token
        names.append(f"{name} ({f'for {host}, ' if host else ''}set in {_describe_origin(each)})")
    return ", ".join(dict.fromkeys(names))


def _describe_origin(setting: GitSetting) -> str:
    return setting.origin or "the GIT_CONFIG_* environment variables"
