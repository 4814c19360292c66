"""Keep a stored ciphertext of dotenvx 3, or call of varlock, from a program. `fw import` 2.0.0 took it for a secret."""

import os
from collections.abc import Sequence
from typing import TYPE_CHECKING

from factorywager.errors import BestPracticeWarning, CorruptError, warn
from factorywager.model.paths import format_path
from factorywager.model.shell import quote_argument
lazy from factorywager.formats import varlock

from .dotenv.syntax.file_names import is_dotenv_name, is_example
from .dotenv.syntax.lines import index_lines
from .hints import HintBuilder, format_project_command
from .outcome import ValueOutcome, ValueStatus
from .survey.files import read_folder, read_text
lazy from .survey.varlock_files import read_schema

if TYPE_CHECKING:
    from .dotenv.layout import DotenvLayout
    from .resolver import Resolver


def reject_ciphertexts(
    resolver: Resolver, outcomes: Sequence[ValueOutcome], *, is_start: bool
) -> dict[str, ValueOutcome]:
    """Return the failures that replace these outcomes, whose values are ciphertext, and wipe those values.

    Args:
        is_start: whether a program gets the values now. It then gets those that dotenvx may decrypt, with a warning.
    """
    # A line or the caller's variable would reach the program without `fw` too.
    stored = [outcome for outcome in outcomes if resolver.dotenv.is_stored(outcome)]
    if not stored:
        return {}
    manifest = resolver.manifest
    value = f"{manifest.profiles[-1]}'s value" if manifest.has_selected_profile else "the value"
    error = CorruptError(f"found dotenvx's ciphertext instead of {value}", hint=_advise(resolver, stored[0]))

    passed = [outcome.name for outcome in stored if is_start and _may_be_decrypted(resolver, outcome.name)]
    if passed:
        warn(f"only dotenvx can read {', '.join(passed)}: {error.message}; {error.hint}", BestPracticeWarning)

    return _fail([outcome for outcome in stored if outcome.name not in passed], error)


def reject_calls(resolver: Resolver, outcomes: Sequence[ValueOutcome]) -> dict[str, ValueOutcome]:
    """Return the failures that replace those outcomes whose values are calls of varlock, and wipe those values.

    varlock takes a variable of its environment literally, so no program can use one.
    """
    failures: dict[str, ValueOutcome] = {}
    schemas: dict[DotenvLayout, str] = {}
    for outcome in filter(resolver.dotenv.is_stored, outcomes):
        if outcome.value is None or outcome.declaration.file is not None:
            continue
        # Only an import has stored calls.
        layout = resolver.dotenv.layout_by_variable.get(outcome.name)
        if layout is None or outcome.status is ValueStatus.DEFAULTED:
            continue

        if layout not in schemas:
            schemas[layout] = _read_schemas(resolver, layout)
        if varlock.is_stored_call(outcome.value.reveal(), schemas[layout]):
            hint = _advise_on_call(resolver, outcome.name)
            failures |= _fail([outcome], CorruptError("found a function call of varlock instead of a value", hint=hint))
    return failures


def _read_schemas(resolver: Resolver, layout: DotenvLayout) -> str:
    """Return the text of varlock's schemas in the project's folder, and beside a layout's imported files."""
    folders = {resolver.project.directory, *(os.path.dirname(layout.resolve_path(file)) for file in layout.table.files)}
    return "\n".join(map(read_schema, folders))


def _advise_on_call(resolver: Resolver, name: str) -> str:
    advice = f"run `{format_project_command(resolver, 'set', name)}` to store the real value"
    undo = HintBuilder(resolver.settings).format_store_command("import", "--undo", "--all")
    return f"{advice}, or `{undo}` to put the call back, and import again"


def _fail(outcomes: Sequence[ValueOutcome], error: CorruptError) -> dict[str, ValueOutcome]:
    failures = {}
    for outcome in outcomes:
        if outcome.value is not None:
            outcome.value.wipe()
            failures[outcome.name] = outcome._replace(
                status=ValueStatus.FAILED, value=None, problem=error.message, error=error, is_ciphertext=True
            )
    return failures


def _may_be_decrypted(resolver: Resolver, name: str) -> bool:
    """dotenvx 3 decrypts a variable of its environment if its file has a line of that name, whatever the line says."""
    manifest = resolver.manifest
    is_users_profile = manifest.has_selected_profile and manifest.profiles[-1] in resolver.settings.profiles
    # Without a profile, an imported line is either a comment, or gets its value under an FW_… name.
    if name in resolver.dotenv.layout_by_variable and not is_users_profile:
        return False
    return bool(_list_files_with_line(resolver, name))


def _list_files_with_line(resolver: Resolver, name: str) -> list[str]:
    paths = []
    for path in read_folder(resolver.project.directory).list_files(is_dotenv_name):
        line = index_lines(read_text(path)).get(name)
        if line is not None and line.form != "comment" and not is_example(path):
            paths.append(path)
    return paths


def _advise(resolver: Resolver, outcome: ValueOutcome) -> str:
    if outcome.name in resolver.dotenv.layout_by_variable:
        hints = HintBuilder(resolver.settings)
        undo = hints.format_store_command("import", "--undo", "--all")
        again = hints.format_store_command("import", "FILE", "--force")
        return f"run `{undo}` to put it back, then `dotenvx decrypt -f FILE` and `{again}` for each dotenv file"

    # A piped import has left the encrypted file as it was.
    profile = resolver.manifest.profiles[-1]
    file = f".env.{profile}" if resolver.manifest.has_selected_profile else ".env"
    path = format_path(os.path.join(resolver.project.directory, file))
    store = format_project_command(resolver, "import", "-", "--all", "--force")
    return f"run `dotenvx decrypt -f {quote_argument(path)} --stdout | {store}` to store the real values"
