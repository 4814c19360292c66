"""Keep a login out of the file of `git credential-store`, if git calls that helper after ours.

Git hands each login that worked to all of its helpers. It reads a repository's `helper = store` after the user's
settings, so those cannot disable it, and no helper can keep git from calling the next (credential.c,
credential_approve). So `git_eraser` removes the login once it has been written.
"""

import os
import re
from collections.abc import Mapping
from typing import TYPE_CHECKING, Final
lazy from itertools import dropwhile

from factorywager.model.paths import identify_path
from factorywager.system.files.reading import read_regular_file
lazy from factorywager.addons.integrations.setup.git_config import covers_url, list_helpers, list_settings_here
lazy from factorywager.addons.integrations.setup.git_helpers import describe_plaintext_helper, is_default_store, is_own
lazy from factorywager.system.detached import start_detached
lazy from factorywager.system.processes import Command, find_program, python_argv

lazy from . import git_eraser

if TYPE_CHECKING:
    from factorywager.addons.integrations.setup.git_config import GitSetting
    from factorywager.flow import Flow

_MAX_CONFIG_SIZE: Final = 16 << 20  # bytes
_START_TIMEOUT: Final = 30.0  # seconds
_PLAINTEXT_HELPER: Final = r"""(?:store|[^;&|=]*git[ -]credential-store(?:\.exe)?["']?)(?: |$)"""


def may_save_plaintext(environment: Mapping[str, str]) -> bool:
    """Whether git must be asked for its helpers. This runs after every fetch, and the daemon starts no program."""
    texts = [text for name, text in environment.items() if name.startswith("GIT_CONFIG_")]

    # Git starts a helper in the root of the work tree, and names any other repository than `.git`.
    repository = environment.get("GIT_DIR") or ".git"
    shared = os.path.join(repository, _read(f"{repository}/commondir").rstrip("\r\n"))
    texts += [_read(f"{shared}/config"), _read(f"{repository}/config.worktree")]

    home = environment.get("HOME", "")
    config_home = environment.get("XDG_CONFIG_HOME") or f"{home}/.config"
    user_files = [f"{config_home}/git/config", f"{home}/.gitconfig"]
    if override := environment.get("GIT_CONFIG_GLOBAL"):
        user_files = [override]
    user_text = "".join(map(_read, user_files))
    _, has_own, below_own = user_text.partition("factorywager")
    texts.append(below_own if has_own else user_text)

    return any("store" in text or "include" in text.lower() for text in texts)


def erase_plaintext(attributes: Mapping[str, str], environment: Mapping[str, str]) -> Flow[list[str]]:
    """Have a login that the store has erased from the files that git is about to write. Return a warning for each.

    Raises:
        PlatformError, DeadlineError: git or the eraser cannot be run.
    """
    git = find_program("git", environment)
    settings = yield from list_settings_here(git, environment)
    keys = [key for key in ("protocol", "host", "path", "username", "password") if key in attributes]
    login = "".join(f"{key}={attributes[key]}\n" for key in keys).encode("utf-8", "surrogateescape")

    warnings = []
    for helper in _find_later_helpers(settings, attributes):
        # A command that names a file is meant to fill it, as for a container.
        if not is_default_store(helper, ()) and not helper.origin:
            continue
        # The user's own file, which `integrate` does not move, may serve repositories that do not ask the store.
        if not is_default_store(helper, ()) and git_eraser.has_login(git, helper.value, login):
            continue
        argv = python_argv("-S", git_eraser.__file__, git, helper.value)
        start_detached(Command(argv, environment), [login], _START_TIMEOUT)
        warnings.append(describe_plaintext_helper(helper))
    return warnings


def _find_later_helpers(settings: list[GitSetting], attributes: Mapping[str, str]) -> list[GitSetting]:
    """Return the helpers that git calls after ours, and that write plaintext."""
    host = f"{attributes.get('protocol')}://{attributes.get('host', '')}"
    # Git chooses its helpers by the whole URL, but does not tell them the path, so each section of the host may apply.
    urls = [host, *(setting.url for setting in settings if covers_url(host, setting.url))]
    later = {
        helper.value: helper
        for url in urls
        for helper in dropwhile(lambda helper: not is_own(helper), list_helpers(settings, url))
    }
    return [helper for value, helper in later.items() if re.match(_PLAINTEXT_HELPER, value)]


def _read(path: str) -> str:
    try:
        return os.fsdecode(read_regular_file(identify_path(path), _MAX_CONFIG_SIZE))
    except OSError:
        return ""
