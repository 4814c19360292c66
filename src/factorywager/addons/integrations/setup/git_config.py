"""Git's credential settings at every level, as git itself reports them (git-config(1), gitcredentials(7)).

Only git knows all of its files: Apple's git and Git for Windows set their helper in files of their own.
"""

import os
import re
from collections.abc import Iterable, Mapping, Sequence
from fnmatch import fnmatchcase
from typing import Final, NamedTuple

from factorywager.errors import PlatformError
from factorywager.flow import Deadline, Flow
from factorywager.model.paths import identify_path
from factorywager.model.settings import is_behind_broker
from factorywager.system.processes import Command, RunProcess, find_program

_TIMEOUT: Final = 30.0  # seconds
_QUERY: Final = ("--includes", "--show-origin", "--null", "--get-regexp", r"^(credential|include|includeif)\.")
_NO_MATCH: Final = 1  # exit status
_COMMAND_LINE_VARIABLES: Final = ("GIT_CONFIG_COUNT", "GIT_CONFIG_PARAMETERS")
_URL: Final = re.compile(r"(?:([^:/]+)://)?(?:([^/]*)@)?([^/]*)/?(.*?)/*", re.DOTALL)
_DEFAULT_PORTS: Final = {"https": ":443", "http": ":80"}


class GitSetting(NamedTuple):
    """One line of git's configuration.

    Attributes:
        origin: the file; empty for a setting from the environment.
        url: the subsection, as in ``[credential "URL"]``; empty if it applies to every URL.
        key: section and variable, in lower case: ``credential.helper``.
    """

    origin: str
    url: str
    key: str
    value: str


class GitConfig(NamedTuple):
    """Settings, in the order in which git reads them.

    Attributes:
        general: those that apply outside of a repository: the system's and the user's, with their includes.
        conditional: those of files that ``includeIf`` adds in some repositories.
        here: all that apply in the current directory and environment.
    """

    general: Sequence[GitSetting] = ()
    conditional: Sequence[GitSetting] = ()
    here: Sequence[GitSetting] = ()


def read_config(environment: Mapping[str, str]) -> Flow[GitConfig | None]:
    """Ask git for its settings; ``None`` if git is not installed.

    Raises:
        PlatformError: git rejects its configuration.
        DeadlineError: git does not answer.
    """
    try:
        git = find_program("git", environment)
    except PlatformError:
        return None

    here = _select_variables(environment)
    outside = {name: text for name, text in here.items() if name not in _COMMAND_LINE_VARIABLES}
    outside["GIT_DIR"] = os.devnull
    general = yield from _list_settings(git, outside)

    conditional: list[GitSetting] = []
    pending, seen = _find_includes(general, environment), set()
    while pending:
        path = pending.pop()
        if identify_path(path) not in seen and os.path.isfile(path):
            seen.add(identify_path(path))
            included = yield from _list_settings(git, outside, "--file", path)
            conditional += included
            pending += _find_includes(included, environment)

    local = yield from _list_settings(git, here)
    return GitConfig(*([*map(_resolve_origin, settings)] for settings in (general, conditional, local)))


def list_settings_here(git: str, environment: Mapping[str, str]) -> Flow[list[GitSetting]]:
    """Ask git only for the settings of the current directory, each with its file's absolute path."""
    settings = yield from _list_settings(git, _select_variables(environment))
    return [setting._replace(origin=setting.origin and identify_path(setting.origin)) for setting in settings]


def _select_variables(environment: Mapping[str, str]) -> dict[str, str]:
    variables = {name: text for name, text in environment.items() if name != "GIT_CONFIG"}  # only `git config` reads it
    if is_behind_broker():  # its read-only helper is not one of the user's settings
        variables.pop("GIT_CONFIG_PARAMETERS", None)
    return variables


def _list_settings(git: str, environment: Mapping[str, str], *options: str) -> Flow[list[GitSetting]]:
    done = yield RunProcess(Command([git, "config", *options, *_QUERY], environment), Deadline(_TIMEOUT))
    if done.status != 0 and (done.status != _NO_MATCH or done.error_line):
        raise PlatformError(
            f"cannot read git's configuration: {done.error_line or f'exit status {done.status}'}",
            hint="fix the error that `git config --list` reports, then try again",
        )

    fields = done.output.decode("utf-8", "surrogateescape").split("\0")
    settings = []
    for origin, line in zip(fields[:-1:2], fields[1::2], strict=True):
        name, has_value, value = line.partition("\n")
        section, _, rest = name.partition(".")
        url, _, variable = rest.rpartition(".")
        settings.append(
            GitSetting(origin.partition(":")[2], url, f"{section}.{variable}", value if has_value else "true")
        )
    return settings


def _find_includes(settings: Iterable[GitSetting], environment: Mapping[str, str]) -> list[str]:
    home = environment.get("HOME") or os.path.expanduser("~")
    return [
        os.path.join(
            os.path.dirname(setting.origin), home + setting.value[1:] if setting.value[:2] == "~/" else setting.value
        )
        for setting in settings
        if setting.key == "includeif.path"
    ]


def _resolve_origin(setting: GitSetting) -> GitSetting:
    """A relative origin, such as ``.git/config``, is relative to the repository's root, and stays as it is."""
    return setting._replace(origin=identify_path(setting.origin)) if os.path.isabs(setting.origin) else setting


def list_helpers(settings: Iterable[GitSetting], url: str) -> list[GitSetting]:
    """The helpers that git asks for a URL, in order: an empty value resets the list."""
    helpers: list[GitSetting] = []
    for setting in settings:
        if setting.key == "credential.helper" and covers_url(setting.url, url):
            helpers = [*helpers, setting] if setting.value else []
    return helpers


def covers_url(pattern: str, url: str) -> bool:
    """Whether the section for ``pattern`` applies wherever that for ``url`` does (git's ``urlmatch.c``)."""
    if not pattern or not url:
        return not pattern
    (scheme, user, host, path), wanted = _split_url(url), _split_url(pattern)
    labels, patterns = host.split("."), wanted[2].split(".")
    return (
        wanted[0] in ("", scheme)
        and wanted[1] in ("", user)
        and (not wanted[2] or host == wanted[2] or (len(labels) == len(patterns) and fnmatchcase(host, wanted[2])))
        and (not wanted[3] or f"{path}/".startswith(f"{wanted[3]}/"))
    )


def _split_url(url: str) -> tuple[str, str, str, str]:
    match = _URL.fullmatch(url)
    assert match is not None  # every part is optional
    scheme, user, host, path = match.groups("")
    return scheme.lower(), user, host.lower().removesuffix(_DEFAULT_PORTS.get(scheme.lower(), "")), path


def asks_by_path(settings: Sequence[GitSetting], url: str) -> bool:
    """Whether git names the path of every repository at a URL (``credential.useHttpPath``)."""
    matching = [setting for setting in settings if setting.key == "credential.usehttppath"]
    values = [setting.value for setting in matching if covers_url(setting.url, url)]
    return bool(values) and values[-1].lower() in ("true", "yes", "on", "1")
