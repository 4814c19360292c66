"""Plan the lines such as ``PORT=${PORT}``, through which a server's ``.env`` passes on a profile's settings.

A loader such as Viper reads only that file, and `fw run` has the profile's values in the environment.
"""

from typing import TYPE_CHECKING

from factorywager.project.dotenv.overriding import can_forward_variables
from factorywager.project.dotenv.settings import is_left_to_loader, is_restricted

from .linking import plan_edit

if TYPE_CHECKING:
    from factorywager.project.dotenv.layout import DotenvFile, DotenvLayout
    from factorywager.project.manifest_file import ManifestChange


def plan_forwarding(layout: DotenvLayout) -> tuple[ManifestChange, list[str]] | None:
    """Return the change of a deployment's base file, and the variables that get a line; ``None`` if none needs one."""
    base = next((file for file in layout.imported if file.mode is None and file.is_for_profile), None)
    if base is None or not can_forward_variables(layout):
        return None

    names = _list_unforwarded(layout, base)
    if not names:
        return None

    lines = "".join(f"{name}=${{{name}}}\n" for name in names).encode()
    change = plan_edit(base, lambda raw: raw.removesuffix(b"\n") + b"\n" + lines)
    return None if change is None else (change, names)


def _list_unforwarded(layout: DotenvLayout, base: DotenvFile) -> list[str]:
    """Return the settings in the selected profiles' files that `fw run` sets, and that have no line in ``base``."""
    written = [name for file in layout.selected for name, line in file.lines.items() if line.form == "value"]
    return [name for name in dict.fromkeys(written) if name not in base.lines and _is_set_by_run(layout, name)]


def _is_set_by_run(layout: DotenvLayout, name: str) -> bool:
    """Without the variable, its line would yield an empty value."""
    if not name.isidentifier() or is_restricted(name):
        return False
    return not is_left_to_loader(layout, name, {}, dict.fromkeys(layout.table.variables, "x"))
