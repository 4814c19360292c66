"""Keep the settings that another package has loaded from ``.env`` from overriding a selected profile."""

import os
from collections.abc import Iterable
from typing import TYPE_CHECKING

from factorywager.errors import BestPracticeWarning, warn_and_continue
from factorywager.model.plurals import join_first
from factorywager.project.dotenv.settings import is_restricted
from factorywager.project.dotenv.values import collect_dependencies, is_in_environment, name_script_reader

from .python_syntax import expand_template, read_templates

if TYPE_CHECKING:
    from factorywager.project.dotenv.layout import DotenvFile, DotenvLayout
    from factorywager.project.resolver import Resolver


def disown_preloaded(resolver: Resolver) -> set[str]:
    """Return the variables that a loader has set from a base file, and stop counting them as the caller's.

    A loader sets all of a file's variables. One that is set alone, as in ``DB_HOST=localhost python app.py``, may be
    meant for a tunnel to the profile's host, so it stays, and `warn_of_preloaded` names it. Call this function before
    any lookup.
    """
    return _disown(resolver, _find_preloaded(resolver))


def disown_exported(resolver: Resolver, *, is_for_hook: bool) -> None:
    """As `disown_preloaded`, for those of a start's variables that the profile may set, below make or direnv."""
    layouts = resolver.dotenv.layouts
    has_reader = is_for_hook or any(name_script_reader(layout, resolver.environment) for layout in layouts)
    names = _find_preloaded(resolver) if has_reader else set()

    chosen = {name for layout in layouts for file in layout.selected for name in file.lines}
    chosen.update(resolver.manifest.declarations)
    parts = {name: set().union(*(collect_dependencies(layout, [name]) for layout in layouts)) for name in names}
    _disown(resolver, {name for name in names if not chosen.isdisjoint(parts[name]) and not is_restricted(name)})


def _find_preloaded(resolver: Resolver) -> set[str]:
    if not resolver.manifest.has_selected_profile or resolver.inheritance.reusable:  # an outer `fw run` has decided
        return set()
    return {
        name
        for layout in resolver.dotenv.layouts
        for file in layout.list_loaded_files()
        if file.mode is None and is_in_environment(file, resolver.environment)
        for name in _list_equal_names(file)
        if name in resolver.environment and name not in resolver.inheritance.origins
    }


def _disown(resolver: Resolver, names: set[str]) -> set[str]:
    if not names:
        return names
    for name in names:
        key = name.upper() if os.name == "nt" else name
        resolver.inheritance.caller_variables.pop(key, None)
        resolver.inheritance.replaceable.add(key)
    resolver.is_nested = True
    del resolver.dotenv  # it has a copy of the caller's variables
    return names


def _list_equal_names(file: DotenvFile) -> list[str]:
    """Return the variables that have what python-dotenv makes of their line, or its very text, as make leaves it."""
    values = {name: expand_template(template, os.environ.get) for name, template in read_templates(file.text).items()}
    written = {name: line.text for name, line in file.lines.items() if line.form == "value"}
    return [name for name, value in values.items() if os.environ.get(name, "").rstrip() in (value, written.get(name))]


def warn_of_preloaded(resolver: Resolver, names: Iterable[str]) -> None:
    """Warn if another loader may have set these variables from the base file, so that they override a profile."""
    set_names = (resolver.environment.keys() & names) - resolver.inheritance.origins.keys()
    for layout in resolver.dotenv.layouts:
        parts = [name for name in collect_dependencies(layout, set_names) if _has_base_value(layout, name)]
        if parts and not resolver.inheritance.reusable:  # or an outer `fw run` has delivered this profile
            problem = f"the default profile's {join_first(sorted(parts))} is already set, and overrides this profile"
            warn_and_continue(BestPracticeWarning(f"{problem}; unset it, or pass override=True to load()"))


def _has_base_value(layout: DotenvLayout, name: str) -> bool:
    base, own = layout.find_base_line(name), layout.find_line(name)
    if base is None or own is None or name not in os.environ or not layout.is_set_by_profile(name):
        return False
    value = os.environ.get(base.text) if base.form == "reference" else base.unquoted
    return os.environ[name] == value != own.unquoted
