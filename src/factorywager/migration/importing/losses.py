"""Find the secrets that an import would lose or leak. They stay in their files, unless ``--only`` names them.

Each rule needs evidence in the project. What is only a guess is a warning in `cautions`, which also repeats these
findings for the secrets that have moved.
"""

import re
from collections.abc import Collection, Iterator, Sequence
from typing import TYPE_CHECKING, Final

from factorywager.formats.classification import rate_randomness
from factorywager.model.paths import format_path
from factorywager.model.shell import quote_argument
from factorywager.project.dotenv.layout import DotenvFile, DotenvLayout
from factorywager.project.dotenv.placeholders import find_placeholders
from factorywager.project.dotenv.syntax.file_names import LOCAL_SUFFIX
from factorywager.project.dotenv.syntax.loaders import RUNNERS, UNKNOWN
from factorywager.project.survey.files import read_text
from factorywager.project.survey.loaders.bare_exports import list_selected_references, selects_nothing
from factorywager.stores.container_volumes import outlives_vault

from .start_warnings import find_start_losses, list_moved_secrets

if TYPE_CHECKING:
    from factorywager.project.survey.loaders.mentions import DotenvMention
    from factorywager.project.survey.readers import RepositorySurvey

    from .planning import FolderPlan, ImportContext, SecretMove

_TEMPORARY_VAULT: Final = (
    "rebuilding or removing this container would delete the vault, and the only copy in it; import on the host, or "
    "with FACTORYWAGER_HOME set to a folder on a volume"
)
_AGAIN: Final = "and import again"

_Losses = Iterator[tuple[Collection[str], str]]  # variables, and why they must stay


def build_planned_layout(plan: FolderPlan, survey: RepositorySurvey) -> DotenvLayout:
    """Return the dotenv files as they will be after the import."""
    names = list(dict.fromkeys(move.found.key for move in plan.moves))
    return DotenvLayout(plan.table._replace(variables=names), survey.top, contents=plan.contents)


def find_losses(context: ImportContext, plan: FolderPlan, survey: RepositorySurvey) -> dict[str, dict[str, str]]:
    """Return why each of a plan's new moves must not happen, by the file's path and the variable."""
    layout = build_planned_layout(plan, survey)
    losses: dict[str, dict[str, str]] = {}
    for file in layout.imported:
        moves = [move for move in plan.moves if move.is_new and move.file.path == file.path]
        moves = [move for move in moves if move.found.key not in context.forced]
        if not moves:
            continue
        names = [move.found.key for move in moves]

        findings = [
            *_check_vault(context, file, names),
            *_check_caveats(file, names, survey),
            *(_check_starts(plan, layout, file, survey) if context.spares_starts else ()),
            *_check_scripts(layout, file, survey),
            *_check_unread_local(file, moves, survey),
        ]
        # One line is enough, so the others' reasons come first.
        if not any(set(affected).intersection(names) for affected, _ in findings):
            findings += _check_bare_exports(layout, file, moves, survey)

        command = f"fw import {quote_argument(moves[0].file.display_path)}"
        choice = f"to move it anyway, run `{command} --only NAME`, or to keep it, `{command} --except NAME`"
        for affected, reason in findings:
            for name in set(affected).intersection(names):
                losses.setdefault(file.path, {}).setdefault(name, f"{reason}; {choice}")
    return losses


def is_bare_export(layout: DotenvLayout, file: DotenvFile, export: DotenvMention) -> bool:
    """Whether an ``export $(…)`` gets no arguments from a file, and so prints the environment."""
    if export.pipeline is None or not export.pipeline.may_be_bare:
        return False
    files = [file, *filter(None, map(layout.read_file, export.other_files))]
    return selects_nothing(export.pipeline.commands, "\n".join(input_file.text for input_file in files))


def list_unexpanded(file: DotenvFile, export: DotenvMention) -> list[str]:
    """The secrets that an ``export $(…)`` sets to the text of their references."""
    if export.pipeline is None or not export.pipeline.is_literal:
        return []
    selected = list_selected_references(export.pipeline.commands, file.text)
    return [name for name, line in file.lines.items() if line.form == "reference" and name in selected]


def list_replaced(layout: DotenvLayout, file: DotenvFile, script: str) -> list[str]:
    """The secrets that a script assigns before it loads a file, whose comments do not replace that value."""
    comments = [name for name, line in file.lines.items() if line.form == "comment"]
    return [name for name in comments if find_placeholders(layout).get(name) == script]


def _check_vault(context: ImportContext, file: DotenvFile, names: Sequence[str]) -> _Losses:
    if outlives_vault(file.real_path) and context.operations.name == "vault":
        yield names, _TEMPORARY_VAULT


def _check_caveats(file: DotenvFile, names: Sequence[str], survey: RepositorySurvey) -> _Losses:
    for caveat in survey.find_caveats(file.path):
        if caveat.is_for_compose and not survey.find_env_file_users(file.path):
            words = set(re.findall(r"\w+", "\n".join(survey.read_compose_files(file.path).values())))
            yield words.intersection(names), caveat.loss
        elif caveat.loss:
            yield caveat.variables or names, caveat.loss


def _check_starts(plan: FolderPlan, layout: DotenvLayout, file: DotenvFile, survey: RepositorySurvey) -> _Losses:
    values = {move.found.key: move.delivered_value for move in plan.moves if move.file.mode is None}
    for moved in list_moved_secrets(layout):
        if moved.path == file.path:
            yield from find_start_losses(survey, moved, values)


def _check_scripts(layout: DotenvLayout, file: DotenvFile, survey: RepositorySurvey) -> _Losses:
    path = format_path(file.path)
    for export in survey.find_exports(file.path):
        reason = (
            f"`$(…)` in {_format_place(export)} would export the text ${{FW_…}} in its place; source the file "
            f"instead, with `set -a; . ./{quote_argument(path)}; set +a`, {_AGAIN}"
        )
        yield list_unexpanded(file, export), reason
    for script in survey.find_shell_readers(file.path):
        reason = (
            f"{format_path(script)} sets it before it loads {path}, and that value would replace the stored one; "
            f"remove the assignment, {_AGAIN}"
        )
        yield list_replaced(layout, file, script), reason


def _check_unread_local(file: DotenvFile, moves: Sequence[SecretMove], survey: RepositorySurvey) -> _Losses:
    """A comment in a ``.env.local`` that nothing reads would turn on a variable that the app has done without."""
    if not file.is_local or file.mode is not None or moves[0].file.readers or survey.find_mentions(file.path):
        return
    if survey.is_loaded_by_library(file.path):
        return
    weaker = file.path.removesuffix(LOCAL_SUFFIX)
    comments = [move.found.key for move in moves if not move.is_reference]
    for reader in survey.find_readers(weaker):
        if reader.loader in RUNNERS or reader.loader == UNKNOWN:
            continue
        words = set(re.findall(r"\w+", read_text(reader.evidence)))
        reason = (
            f"{reader.title} reads only {format_path(weaker)}, so {format_path(reader.evidence)} does not get it now, "
            f"but then would; if it should, move the line to {format_path(weaker)}, {_AGAIN}"
        )
        yield words.intersection(comments), reason


def _check_bare_exports(
    layout: DotenvLayout, file: DotenvFile, moves: Sequence[SecretMove], survey: RepositorySurvey
) -> _Losses:
    """Keep the one line that gives an ``export $(…)`` an argument. The value that looks least like a key stays."""
    candidates = sorted(moves, key=lambda move: rate_randomness(move.found.value))
    for export in survey.find_exports(file.path):
        if not is_bare_export(layout, file, export):
            continue
        for move in candidates:
            line = move.file.source.raw.split(b"\n")[(move.found.line or 1) - 1].decode(errors="replace")
            if not is_bare_export(layout, file._replace(text=f"{file.text}\n{line}"), export):
                reason = (
                    f"without it, `export $(…)` in {_format_place(export)} would be a bare `export`, which prints "
                    f"every secret; write `export PATH $(…)`, {_AGAIN}"
                )
                yield [move.found.key], reason
                return  # the next plan shows whether another script needs a line too


def _format_place(mention: DotenvMention) -> str:
    return f"{format_path(mention.path)}:{mention.line}" if mention.line else format_path(mention.path)
