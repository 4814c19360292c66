"""Read a project's variables as the forwarding machine resolved them.

That machine has already followed the references and asked the team file, the servers and the commands, which this one
may not be able to do.
"""

from collections.abc import Mapping, Sequence

from factorywager.errors import FactoryWagerError
from factorywager.flow import Flow
from factorywager.model import Secret
from factorywager.operations import Operations
from factorywager.project.manifest.compiled import Declaration, Manifest
from factorywager.stores.forwarded.protocol import format_variables_service


def read_forwarded(
    operations: Operations, manifest: Manifest, declarations: Sequence[Declaration], environment: Mapping[str, str]
) -> Flow[tuple[dict[str, Secret], list[Declaration]]]:
    """Return the forwarded values by variable, and the declarations that still need a search. Takes one request."""
    names = [
        declaration.variable for declaration in declarations if not _is_overridden(manifest, declaration, environment)
    ]
    try:
        forwarded = yield from operations.get_readable(format_variables_service(manifest.services), names)
    except FactoryWagerError:  # the search reports it for each variable that depends on the store
        return {}, list(declarations)
    values = dict(forwarded.items())
    return values, [
        declaration if declaration.variable in forwarded.unreadable else _limit_to_local(manifest, declaration)
        for declaration in declarations
        if declaration.variable not in values
    ]


def _is_overridden(manifest: Manifest, declaration: Declaration, environment: Mapping[str, str]) -> bool:
    """Return whether the variable's first source is this machine's environment, and that has a value."""
    sources = [manifest.sources[item.source] for item in declaration.chain[:1]]
    return any(
        source["kind"] == "env" and environment.get(source.get("prefix", "") + declaration.variable)
        for source in sources
    )


def _limit_to_local(manifest: Manifest, declaration: Declaration) -> Declaration:
    """Drop the sources that had no value on the forwarding machine, except those that differ between machines."""
    chain = [
        entry
        for entry, item in zip(declaration.table["chain"], declaration.chain, strict=True)
        if manifest.sources[item.source]["kind"] in ("env", "file", "prompt", "lease")
    ]
    return Declaration(declaration.variable, {**declaration.table, "chain": chain})
