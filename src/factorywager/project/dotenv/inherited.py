"""Find the secrets that an app of a workspace inherits, and that its dotenv file or example asks for."""

from typing import TYPE_CHECKING

from .values import is_sample

if TYPE_CHECKING:
    from factorywager.project.resolver import Resolver

    from .layout import DotenvLayout


def find_app_layout(resolver: Resolver) -> DotenvLayout | None:
    """Return the files of the resolver's own folder, if that is an imported one of a workspace."""
    project = resolver.project
    if not (resolver.manifest.members and resolver.manifest.dotenvs):
        return None
    layout = resolver.dotenv.layouts[-1]
    return layout if layout.table.directory == project.directory else None


def list_unlinked_inherited(resolver: Resolver, layout: DotenvLayout) -> list[str]:
    """Return the inherited secrets for which an app's file has only a sample, or only its example has a line."""
    manifest = resolver.manifest
    names = []
    for name, declaration in manifest.declarations.items():
        if manifest.is_home_of(name) or name in layout.table.variables:
            continue
        if declaration.file is not None or not declaration.allows_delivery("run"):
            continue
        if _asks_for(layout, name):
            names.append(name)
    return names


def is_left_empty(resolver: Resolver, layout: DotenvLayout, name: str) -> bool:
    """Whether the user may have kept an app's sample on purpose. In a team, it may be older than the root's secret."""
    file = layout.find_base_file(name)
    return file is not None and layout.is_marked(file) and not resolver.manifest.reads_team


def _asks_for(layout: DotenvLayout, name: str) -> bool:
    line = layout.find_base_line(name)
    if line is not None:
        return line.form == "value" and is_sample(layout, line)
    if not any(name in example.lines for example in layout.examples):
        return False
    return not any(name in file.text and name in file.disabled for file in layout.imported)
