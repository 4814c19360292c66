"""What will not work as before once a folder's secrets have moved.  `import` says it before it changes anything."""

from __future__ import annotations

import os
from collections.abc import Iterable, Iterator, Sequence
from typing import TYPE_CHECKING, Final

from ...formats.document import OTHERS_STAY
from ...project.dotenv.forms import find_literal_readers
from ...project.dotenv.layout import Layout, is_within
from ...project.dotenv.loaders import LOADERS, TURBO

if TYPE_CHECKING:
    from .planning import FolderPlan, Move
    from .readers import Survey
    from .reading import ImportFile

_MOST: Final = 8  # names in a line; --json has all of them
# These load a mode's file on top of .env.  With the others, the program decides, and may load it in place of .env.
_LAYERING: Final = ("next", "vite", "bun", "dotenv-flow", "symfony", "ruby-dotenv")


def list_cautions(plan: FolderPlan, survey: Survey, root: str) -> Iterator[str]:
    """One sentence for each difference.

    Args:
        root: the folder of the import.
    """
    for clause, names in plan.cautions.items():
        yield f"{join_names(names)}: {clause}"
    layout = Layout(plan.table, survey.top, contents=plan.contents)
    references = [move.found.key for move in plan.moves if move.is_reference]
    for file in plan.files:
        if moves := [move for move in plan.moves if move.file is file and move.text]:
            yield from _check_file(file, moves, layout, has_references=bool(references))
            yield from _check_modes(file, moves, layout, survey)
    if references and (literal := find_literal_readers(layout.loaders)):
        yield (
            f"always start your app with `fw run`; otherwise {literal[0].title} sets {join_names(references)} to the "
            f"literal text ${{FW_…}}"
        )
    yield from _check_declared(plan, layout)
    turbos = [each for file in plan.files for each in file.readers if each.loader == TURBO]
    if turbos and not is_within(turbos[0].evidence, root):
        above = os.path.relpath(os.path.dirname(turbos[0].evidence))
        yield f"to run Turborepo tasks from {above}, run `fw import` there too"


def join_names(names: Iterable[str]) -> str:
    """Names for a sentence, each once: all of them if they are few, else the first ones and a count."""
    unique = list(dict.fromkeys(names))
    return ", ".join(unique[:_MOST]) + (f" and {len(unique) - _MOST} more" if len(unique) > _MOST else "")


def _check_file(file: ImportFile, moves: Sequence[Move], layout: Layout, *, has_references: bool) -> Iterator[str]:
    for reader in file.readers:
        if reader.caveat and (has_references or not reader.caveat.startswith("NODE_OPTIONS")):
            yield reader.caveat
    if file.committed is not None:
        is_leaked = any(move.is_new and move.found.value.encode() in file.committed for move in moves)
        more = "; the secrets are still in the git history, so rotate them" if is_leaked else ""
        yield f"{file.shown} is tracked by git: once you commit this change, your teammates will need fw too{more}"
    if file.mode is not None and not all(move.is_reference for move in moves):
        yield f"to use the secrets from {file.shown}, start your app with `fw run --profile {file.mode}`"
    if not layout.loaders:  # loaders differ on these lines, and it is not known which one counts
        remarks = ((move.found.key, remark) for move in moves for remark in move.found.remarks)
        yield from (
            f"{name}: {remark}" for name, remark in remarks if " contains " not in remark and remark != OTHERS_STAY
        )


def _check_modes(file: ImportFile, moves: Sequence[Move], layout: Layout, survey: Survey) -> Iterator[str]:
    """A program that loads ``.env.test`` in place of ``.env`` gets the plain variables that it lacked before."""
    folder = os.path.dirname(file.path)
    if file.mode is not None:
        return
    plain = [
        move.found.key for move in moves if not layout.find_rivals(move.found.key, layout.find_home(move.found.key))
    ]
    modes = [each.path for each in layout.files if os.path.dirname(each.path) == folder and each.mode is not None]
    found = []
    for path in modes if plain else ():
        loaders = [LOADERS[each.loader] for each in survey.find_readers(path) if each.loader in LOADERS]
        if any(each.name not in _LAYERING and not each.file_only for each in loaders):
            found.append(os.path.relpath(path))
    if found:
        yield f"commands that load {' or '.join(found)} instead of {file.shown} will now also get {join_names(plain)}"


def _check_declared(plan: FolderPlan, layout: Layout) -> Iterator[str]:
    """What the manifest declared before it had ``[dotenv]``, as `init` does, still overrides every dotenv file."""
    governed = {*plan.target.table.variables, *(move.found.key for move in plan.moves)}
    declared = [name for name in plan.target.written.get("secrets", {}) if name not in governed]
    rivals = {name: found for name in declared if (found := layout.find_rivals(name, layout.find_home(name)))}
    if rivals and layout.loaders:
        files = join_names(os.path.relpath(file.path) for found in rivals.values() for file in found)
        yield (
            f"`fw run` overrides {join_names(rivals)} in {files}, because factorywager.toml already declares them; "
            f"remove settings from the manifest to let your dotenv loader set them"
        )
