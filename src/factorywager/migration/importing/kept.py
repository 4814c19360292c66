"""The variables that `import` leaves in the dotenv files, and that `check` does not report, whatever they look like.

``--undo --only`` declares one with ``secret = false``. ``--except`` leaves only a comment in the manifest: the value
may be a real secret, which `run --mask` and `export` must go on hiding.
"""

import re
from collections.abc import Collection, Iterable
from typing import TYPE_CHECKING, Final

from factorywager.model.dangerous_variables import is_dangerous
from factorywager.project.manifest_file import find_manifest_in
lazy from factorywager.migration.init.declarable import is_declarable

if TYPE_CHECKING:
    from factorywager.project.manifest.compiled import DotenvTable
    from factorywager.project.project import Project

SETTING_KEYS: Final = {"secret": False, "required": False}
_COMMENT: Final = "# fw import --except "
_COMMENT_LINE: Final = re.compile(rf"(?m)^{_COMMENT}(\w+)\r?\n")


def find_kept_variables(project: Project | None, table: DotenvTable) -> set[str]:
    """The kept variables of one folder."""
    file = find_manifest_in(table.directory)
    if project is None or file is None:
        return set()
    declared = project.manifest.declarations
    public = {name for name, declaration in declared.items() if not declaration.secret}
    return public.intersection(table.variables) | (set(_COMMENT_LINE.findall(file.text)) - declared.keys())


def can_keep(name: str) -> bool:
    """Whether a manifest can declare a variable without needing `fw allow` for it."""
    return is_declarable(name) and not is_dangerous(name)


def add_comments(text: str, names: Iterable[str]) -> str:
    """The text of a manifest with a comment for each of these variables."""
    newline = "\r\n" if "\r\n" in text else "\n"
    known = _COMMENT_LINE.findall(text)
    lines = [text.removesuffix(newline), *(_COMMENT + name for name in names if name not in known), ""]
    return newline.join(lines)


def remove_comments(text: str, names: Collection[str]) -> str:
    """The text of a manifest without the comments for these variables."""
    return _COMMENT_LINE.sub(lambda comment: "" if comment[1] in names else comment[0], text)
