"""What a variable is built from, whether by ``compose``, a stored template or a dotenv line.

Resolve a variable first for an exact answer. Before that, a line counts even if a profile's entry replaces it, and the
parts of a stored template are unknown.
"""

import re
from collections.abc import Collection, Iterable, Sequence
from typing import TYPE_CHECKING, Final

from factorywager.formats.classification import find_suspicion
from factorywager.model import Secret
from factorywager.project.dotenv.values import DotenvExpander, is_sample, list_used_variables
from factorywager.project.manifest.compiled import Declaration
from factorywager.project.manifest.composing import list_inputs
from factorywager.project.outcome import ValueOutcome, ValueStatus, reveal_and_wipe, wipe_outcomes
from factorywager.system.files.reading import encode_file_text
lazy from factorywager.project.delivery import list_deliverable

if TYPE_CHECKING:
    from factorywager.flow import Flow
    from factorywager.project.dotenv.layout import DotenvFile, DotenvLayout
    from factorywager.project.resolver import Resolver

_THIS_COMPUTER: Final = r"(?i)(?<![\w.])(?<!\w-)(?:localhost|127(?:\.\d+){3}|0\.0\.0\.0|\[::1\])(?![\w.-])"


def find_deciding_file(resolver: Resolver, name: str) -> DotenvFile | None:
    """Return the dotenv file whose line has a variable's value, so that no store is asked."""
    layout = _find_deciding_layout(resolver, name)
    return None if layout is None else layout.find_primary_file(name)


def collect_inputs(resolver: Resolver, name: str) -> list[str]:
    """Return a variable and all that it is built from, directly or not. Some may be set nowhere."""
    inputs = {name: None}
    pending = [name]
    while pending:
        parts = [part for part in _list_parts(resolver, pending.pop()) if part not in inputs]
        inputs |= dict.fromkeys(parts)
        pending += parts
    return list(inputs)


def is_built_by_line(resolver: Resolver, name: str) -> bool:
    """Whether a dotenv line builds a variable from others. In a pasted password, ``$word`` names none."""
    if find_deciding_file(resolver, name) is None:
        return False
    parts = [part for part in _list_parts(resolver, name) if part != name]
    return any(_is_known(resolver, part) for part in parts)


def names_this_computer(resolver: Resolver, name: str) -> bool:
    """Whether a variable's own line has a host such as ``localhost``, other than as a default that is not used."""
    file = find_deciding_file(resolver, name)
    if file is None:
        return False

    def drop_unused(default: re.Match[str]) -> str:
        return "" if default[1] != name and _is_known(resolver, default[1]) else default[0]

    text = re.sub(r"\$\{(\w+):?-[^${}]*\}", drop_unused, file.lines[name].text)
    return re.search(_THIS_COMPUTER, text) is not None


def has_sample_line(resolver: Resolver, name: str) -> bool:
    """Whether a variable's value is that of a line with nothing, a placeholder, or the example's value."""
    layout = _find_deciding_layout(resolver, name)
    line = None if layout is None else layout.find_line(name)
    return layout is not None and line is not None and is_sample(layout, line)


def is_secret(resolver: Resolver, name: str) -> bool:
    """Whether a variable is declared as a secret, or its line seems to have one in plaintext."""
    if name in resolver.manifest.declarations:
        return resolver.manifest.declarations[name].secret
    layout = resolver.dotenv.settings.get(name)
    line = None if layout is None else layout.find_line(name)
    if layout is None or line is None or is_sample(layout, line):
        return False
    text = DotenvExpander(layout, {}, lambda _: None, is_final=True).read(name) or line.without_any_quotes
    return find_suspicion(name, text) is not None


def list_secret_variables(resolver: Resolver) -> dict[str, Declaration]:
    """Return every variable that holds a secret, with its declaration; see `describe_variable`."""
    names = [*resolver.manifest.declarations, *resolver.list_settings()]
    holders = [name for name in names if any(is_secret(resolver, part) for part in collect_inputs(resolver, name))]
    return {name: describe_variable(resolver, name) for name in holders}


def limit_to_scope(resolver: Resolver, names: Collection[str], scope: str | None) -> list[str]:
    """Return the given variables that a scope lists, and the dotenv lines whose declared inputs it lists."""
    manifest = resolver.manifest
    if scope is None:
        return list(names)
    list_deliverable(manifest, "get", scope)  # which rejects an unknown scope
    listed = set(manifest.scopes[scope])
    declared = manifest.declarations.keys()
    needs = {name: {name} if name in declared else declared & collect_inputs(resolver, name) for name in names}
    return [name for name, inputs in needs.items() if inputs and inputs <= listed]


def describe_variable(resolver: Resolver, name: str) -> Declaration:
    """Return a variable's declaration. That of a line may be delivered only where all of its inputs may."""
    declared = resolver.manifest.declarations
    if name in declared and not is_built_by_line(resolver, name):
        return declared[name]
    inputs = [declared[part] for part in collect_inputs(resolver, name) if part in declared]
    levels = (level for level in ("run", "get") if all(declaration.allows_delivery(level) for declaration in inputs))
    return Declaration(name, {"required": True, "secret": True, "deliver": next(levels, "never"), "chain": []})


def resolve_variables(resolver: Resolver, names: Sequence[str], *, unlock: bool) -> Flow[dict[str, ValueOutcome]]:
    """Return the final values of declared variables and of dotenv lines, for a reader that expands nothing."""
    declared = resolver.manifest.declarations
    outcomes = yield from resolver.resolve_all(
        [name for name in names if name in declared], unlock=unlock, files_first=True
    )
    lines = [name for name in names if name not in declared or is_built_by_line(resolver, name)]
    if lines:
        wipe_outcomes({name: outcomes[name] for name in lines if name in outcomes})
        outcomes |= yield from _expand_lines(resolver, lines, unlock=unlock)
    return {name: outcomes[name] for name in names}


def _expand_lines(resolver: Resolver, names: Collection[str], *, unlock: bool) -> Flow[dict[str, ValueOutcome]]:
    declared = resolver.manifest.declarations
    parts = {part for name in names for part in collect_inputs(resolver, name) if part in declared}
    inputs = yield from resolver.resolve_all(list(parts), unlock=unlock, files_first=True)
    stored = reveal_and_wipe(inputs)

    expanders = {
        layout: DotenvExpander(layout, resolver.environment, stored.get, is_final=True)
        for layout in resolver.dotenv.layouts
    }

    outcomes = {}
    for name in names:
        layout = _find_deciding_layout(resolver, name)
        assert layout is not None
        used = [part for part in collect_inputs(resolver, name) if find_deciding_file(resolver, part) is None]
        absent = [inputs[part] for part in used if part in inputs and part not in stored]
        undefined = [part for part in used if part not in declared and part not in resolver.environment]
        outcomes[name] = _build_outcome(
            describe_variable(resolver, name), expanders[layout].read(name), absent, undefined
        )
    return outcomes


def _build_outcome(
    declaration: Declaration, text: str | None, absent: Sequence[ValueOutcome], undefined: Sequence[str]
) -> ValueOutcome:
    """Return a line's outcome. A default in the line stands in only for an input that is known to be missing."""
    missing = (ValueStatus.MISSING_REQUIRED, ValueStatus.MISSING_OPTIONAL)
    causes = [outcome for outcome in absent if outcome.status not in missing]
    if text is not None and not causes:
        return ValueOutcome(declaration, ValueStatus.RESOLVED, Secret(encode_file_text(text)))
    if cause := next(iter(causes or absent), None):
        problem = f"it depends on {cause.name}, which has no usable value"
        return ValueOutcome(declaration, cause.status, problem=problem, error=cause.error)
    if undefined:
        return ValueOutcome(declaration, ValueStatus.MISSING_REQUIRED)
    return ValueOutcome(declaration, ValueStatus.RESOLVED)  # loaders differ on the line


def _is_known(resolver: Resolver, name: str) -> bool:
    return name in resolver.manifest.declarations or name in resolver.dotenv.settings


def _find_deciding_layout(resolver: Resolver, name: str) -> DotenvLayout | None:
    dotenv = resolver.dotenv
    if name not in resolver.manifest.declarations:
        return dotenv.settings.get(name)
    if dotenv.find_overriding_file(name) is None or dotenv.find_disabling_file(name) is not None:
        return None
    return dotenv.layout_by_variable[name]


def _list_parts(resolver: Resolver, name: str) -> Iterable[str]:
    if (file := find_deciding_file(resolver, name)) is not None:
        return list_used_variables(file.lines[name].text)
    declaration = resolver.manifest.declarations.get(name)
    if declaration is not None and declaration.compose is not None:
        return list_inputs(declaration.compose)
    return resolver.dotenv.template_inputs.get(name, ())
