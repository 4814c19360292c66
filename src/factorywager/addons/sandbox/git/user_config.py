"""The user's git settings in the sandbox: a generated ``~/.gitconfig`` with includes resolved and no credentials."""

import os
import re
from contextlib import suppress
from itertools import repeat
from typing import Any, Final

from factorywager.addons.sandbox import untrusted
from factorywager.addons.sandbox.mounts import Mounts, list_private_directories
from factorywager.formats.classification import find_suspicion
from factorywager.project.location import is_within

from .config import GitRunner, GitSettings, format_commands, format_config, group_settings, list_changes

# Other sections belong to other tools, which keep tokens there, or need a network or keys that the sandbox lacks.
_COPIED_KEYS: Final = re.compile(
    r"(add|advice|alias|am|apply|author|blame|branch|checkout|clean|clone|color|column|commit|committer|core|diff|"
    r"feature|fetch|filter|format|gc|grep|help|i18n|index|init|log|merge|notes|pack|pretty|protocol|pull|push|rebase|"
    r"remote|rerere|revert|safe|stash|status|submodule|tag|transfer|url|user|versionsort|worktree)\..*",
    re.DOTALL,
)
_SKIPPED_KEYS: Final = re.compile(
    r"core\.(askpass|fsmonitor|gitproxy|pager|sshcommand)|.*\.(gpgsign|forcesignannotated|signingkey|proxy)"
)
_LOGIN: Final = re.compile(r"://[^/\s]*@|^url\.[^/]*@|(?i:authorization:)")  # also matches a rewrite to SSH
# Our own helper answers with placeholders. An empty value resets the list of helpers.
_OWN_HELPER: Final = re.compile(r"(factorywager|\S*git-credential-factorywager)?")
_PATH_KEYS: Final = (
    "core.excludesfile",
    "core.attributesfile",
    "core.hookspath",
    "commit.template",
    "init.templatedir",
)
_CONFIG_VARIABLES: Final = ("HOME", "XDG_CONFIG_HOME", "GIT_CONFIG_GLOBAL", "GIT_CONFIG_SYSTEM", "GIT_CONFIG_NOSYSTEM")


def select_environment() -> dict[str, str]:
    """Return the variables that tell git where the user's settings are."""
    return {name: os.environ[name] for name in _CONFIG_VARIABLES if name in os.environ}


def read_settings(git: GitRunner, directory: str) -> list[tuple[str, str, str]]:
    """Return the scope, the file and the entry of each setting that git uses in a directory."""
    words = ("config", "--null", "--list", "--includes", "--show-origin")
    listing = git.run(*words, "--show-scope", directory=directory, environment=select_environment())
    has_scopes = listing.status == 0
    if not has_scopes:  # git before 2.26; the hooks and included files must be watched all the same
        listing = git.run(*words, directory=directory, environment=select_environment())
    fields = os.fsdecode(listing.output).split("\0")
    if has_scopes:
        rows = zip(fields[::3], fields[1::3], fields[2::3], strict=False)
    else:
        rows = zip(repeat("unknown"), fields[::2], fields[1::2], strict=False)
    return [(scope, os.path.join(directory, origin.removeprefix("file:")), entry) for scope, origin, entry in rows]


def select_user_settings(settings: list[tuple[str, str, str]]) -> GitSettings:
    """Return the user's and the system's settings, without credentials."""
    entries = [entry for scope, _, entry in settings if scope in ("system", "global")]
    return group_settings(entry for entry in entries if _is_copied(*entry.partition("\n")[::2]))


def show_user_files(mounts: Mounts, config: GitSettings, home: str) -> None:
    """Show the files that the settings name, such as the global ignore file, read-only."""
    folder = os.path.join(os.environ.get("XDG_CONFIG_HOME") or f"{home}/.config", "git")
    paths_by_key = {
        "core.excludesfile": [f"{folder}/ignore"],
        "core.attributesfile": [f"{folder}/attributes"],
        **config,
    }

    for key in _PATH_KEYS:
        for value in paths_by_key.get(key, [])[-1:]:
            path = os.path.normpath(home + value[1:] if value.startswith("~/") else value)
            real = os.path.realpath(path)
            is_private = is_within(os.path.realpath(home), real) or any(
                is_within(private, real) or is_within(real, private) for private in list_private_directories()
            )
            if os.path.isabs(path) and (os.path.isfile(real) or os.path.isdir(real)) and not is_private:
                mounts.add(path, ("--ro-bind", real, path))


def sync_user_config(git: GitRunner, path: str, record: dict[str, Any], config: GitSettings) -> list[str]:
    """Write the sandbox's file, keeping what ``git config --global`` changed there. Return a note about new changes."""
    data = untrusted.read_file(path)
    current = git.parse_config(data)
    if current is None and untrusted.read_mode(path):
        return []  # the command has put something else there, which only affects the sandbox

    changes = list_changes(record.get("user settings", {}), current) if current else {}
    changes = {key: values for key, values in changes.items() if values != config.get(key, [])}
    merged = format_config({**config, **changes})
    if merged != (data or b""):
        with suppress(OSError):
            untrusted.write_file(path, merged)

    new = {key: values for key, values in changes.items() if record.get("user changes", {}).get(key) != values}
    record |= {"user settings": config, "user changes": changes}
    if not new:
        return []
    return [
        f"global git settings that were changed in the sandbox apply only there: {', '.join(new)}; if you trust them, "
        f"run: {format_commands(new, '--global')}"
    ]


def _is_copied(key: str, value: str) -> bool:
    if _LOGIN.search(key) or _LOGIN.search(value):
        return False
    if key.startswith("credential."):
        return key.endswith(".usehttppath") or (key.endswith(".helper") and bool(_OWN_HELPER.fullmatch(value)))
    if key.startswith(("user.name", "user.email", *_PATH_KEYS)):
        return True
    return bool(_COPIED_KEYS.fullmatch(key)) and not _SKIPPED_KEYS.fullmatch(key) and not _has_secret(key, value)


def _has_secret(key: str, value: str) -> bool:
    """Whether the value, or a word in a command such as an alias, looks like a secret."""
    words = [word.rpartition("=")[::2] for word in re.split(r"""[\s'"]+""", f"{key} {value}") if len(word) > 15]
    return bool(find_suspicion(key, value)) or any(find_suspicion(name, text) for name, text in words)
