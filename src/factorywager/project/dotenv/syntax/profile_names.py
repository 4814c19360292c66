"""Read a profile from a path that no loader chooses by its mode, such as ``.env.prod.db`` or ``prod.env``.  No I/O.

Only `import` decides by such a name.  It records the result under ``[dotenv]``, where every other command finds it.
"""

import re
from collections.abc import Collection
from typing import Final

from .file_names import LOCAL_SUFFIX, is_backup_copy, is_example, parse_profile

UNCLEAR: Final = ""  # the name has, or may have, a profile, but does not show which

_SPELLINGS: Final = (("production", "prod"), ("staging", "stage"), ("development", "dev"), ("test", "testing"))
_DEPLOYMENTS: Final = frozenset({"production", "prod", "staging", "stage", "preview", "preprod", "uat", "qa"})
_DEPLOYMENT_FOLDERS: Final = frozenset({"production", "prod", "staging"})  # preview/ or qa/ may be part of the app
_DEVELOPMENT: Final = frozenset({"development", "dev"})
_OWN_COMPUTER: Final = _DEVELOPMENT | {"test", "testing"}
_PREFIX: Final = r"\A(?:\.env[.-]|\.dev\.vars\.)"


def suggest_profile(path: str, known: Collection[str]) -> str | None:
    """Return a file's profile, `UNCLEAR`, or ``None`` if it is the default one's or `parse_profile` finds it.

    Args:
        path: from the manifest's folder, with ``/``.
        known: the profiles of the manifest, and of the files beside it.
    """
    *folders, name = path.split("/")
    if parse_profile(name) or is_example(name):
        return None
    name = name.lower()
    parts = [part for part in re.sub(_PREFIX, "", name.removesuffix(LOCAL_SUFFIX)).split(".") if part]
    has_parts = name.startswith(".env.") and len(parts) > 1 and not is_backup_copy(name)

    words = _DEPLOYMENTS | _OWN_COMPUTER if has_parts else _DEPLOYMENTS
    profile_words = words.intersection(parts) or _select_deployment_folders(folders)
    named = {_respell(word, known) for word in profile_words}
    # .env.qa.db goes with a known profile qa, unless it names another one too.
    if has_parts and parts[0] in known and named <= {parts[0]}:
        return parts[0]
    if named:
        return _choose_profile(named)

    # prod-db.env may be production's, and non-prod.env anything else's.
    if mentions_deployment(name):
        return UNCLEAR
    # .env.local.db is personal, whereas .env.blue.db may belong to a profile of any name.
    if has_parts and "local" not in parts:
        return UNCLEAR
    return None


def _choose_profile(named: set[str]) -> str | None:
    """The profile of a file whose path names these."""
    # .env.dev.db goes with .env.dev. Without that, the default profile is development.
    if named <= _DEVELOPMENT:
        return None
    if len(named) > 1:
        return UNCLEAR
    return named.pop()


def suggest_deployment(path: str, known: Collection[str]) -> str | None:
    """Like `suggest_profile`, but only for a name that is evidence against development, unlike ``.env.api.secrets``."""
    profile = suggest_profile(path, known)
    if profile is None or is_for_own_computer(profile):
        return None
    return profile if profile or mentions_deployment(path.rpartition("/")[2]) else None


def mentions_deployment(name: str) -> bool:
    """Whether a file's or a profile's name has a word such as ``prod``."""
    return not _DEPLOYMENTS.isdisjoint(re.findall("[a-z]+", name.lower()))


def is_for_own_computer(profile: str) -> bool:
    """Whether a profile's name is one of those of development and tests."""
    return profile in _OWN_COMPUTER


def _select_deployment_folders(folders: Collection[str]) -> frozenset[str]:
    return _DEPLOYMENT_FOLDERS.intersection(folder.lower().lstrip(".") for folder in folders)


def _respell(word: str, known: Collection[str]) -> str:
    """Return ``production`` for ``prod`` if that is how the project spells it."""
    if word in known:
        return word
    spellings = next((group for group in _SPELLINGS if word in group), ())
    return next((spelling for spelling in spellings if spelling in known), word)
