"""Keep a project allowed when `fw set` adds a declaration to its manifest, or `fw delete` removes one."""

import os
from collections.abc import Iterator, Sequence
from contextlib import contextmanager, suppress
from typing import Any

from factorywager.errors import FactoryWagerError
from factorywager.model import __version__

from .project import Project, load_project
from .trust import Trust
lazy from .manifest.profiles import collect_profiles
lazy from .manifest_search import ManifestSearch


@contextmanager
def keep_permission(variable: str, profiles: Sequence[str]) -> Iterator[None]:
    """Wrap a change to one declaration. Profiles that were allowed stay allowed, unless anything else changed.

    Args:
        profiles: the ones that the user has named.
    """
    trust = Trust()
    allowed = dict(_find_allowed(trust, tuple(profiles)))
    yield
    for selected, before in allowed.items():
        with suppress(FactoryWagerError):  # the next command asks for `fw allow`
            after = _load(selected)
            is_same = after.root == before.root and _describe_without(after, variable) == _describe_without(
                before, variable
            )
            if is_same and _is_plain_declaration(after, variable):
                trust.allow(after)


def _find_allowed(trust: Trust, selected: tuple[str, ...]) -> Iterator[tuple[tuple[str, ...], Project]]:
    choices: list[tuple[str, ...]] = []
    with suppress(FactoryWagerError):
        if trust.has_record(project := _load(selected)):
            known = collect_profiles(ManifestSearch(project.directory, os.environ).list_base_layers())
            choices = [selected, *((profile,) for profile in known)]
    for choice in choices:
        with suppress(FactoryWagerError):
            if trust.is_allowed(project := _load(choice)):
                yield choice, project


def _load(selected: Sequence[str]) -> Project:
    return load_project(None, selected, os.environ, __version__)


def _is_plain_declaration(project: Project, variable: str) -> bool:
    """Whether the declaration has no key that `set` does not write, such as a command that generates the value."""
    return {f"{variable}.", f"{variable}.name", f"{variable}.required"}.issuperset(
        key for key in project.manifest.document["origins"] if key.startswith(f"{variable}.")
    )


def _describe_without(project: Project, variable: str) -> dict[str, Any]:
    """The effective manifest without one variable."""
    document = {key: value for key, value in project.manifest.document.items() if key != "origins"}
    for key in ("secrets", "homes"):
        document[key] = {name: value for name, value in document[key].items() if name != variable}
    for key in ("listed", "narrowed"):  # a manifest has neither key while its list is empty
        document[key] = [name for name in document.get(key, ()) if name != variable]
    document["dotenv"] = [
        {**table, "variables": [name for name in table["variables"] if name != variable]}
        for table in document.get("dotenv", ())
    ]
    return document
