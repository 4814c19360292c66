"""Stop before a value that `sops decrypt` has piped in is stored differently than ``sops exec-env`` passes it.

sops keeps quotes, spaces and ``#`` as part of a value, and a dotenv loader does not. Nothing marks its output, so only
the encrypted file can show where the text is from. Which of the two the app has read, only the user knows.
"""

from collections.abc import Mapping, Sequence
from typing import Final

from factorywager.errors import ConflictError, CorruptError
from factorywager.formats import sops
from factorywager.model.paths import format_path, get_current_directory
from factorywager.model.plurals import join_first
from factorywager.model.shell import quote_argument
from factorywager.project.survey.files import NEARBY, Survey
from factorywager.project.value_files import ValueFile

from .selection import ChosenValue, list_sources

_NAME_PARTS: Final = ("env", "enc", "sops", "secret")  # of the files that are read


def reject_misread_values(chosen: Sequence[ChosenValue], command: str) -> None:
    """Check the values that come from a pipe against the sops files in and below the current folder.

    Args:
        command: the one that the user has run, such as ``fw import``.

    Raises:
        ConflictError: one is from such a file, and sops means another value.
    """
    for source in list_sources(chosen):
        plain = _read_as_sops_output(source)
        variables = [value.found for value in chosen if value.source is source]
        misread = [variable.key for variable in variables if plain.get(variable.key, variable.value) != variable.value]
        if misread and (path := _find_encrypted_file(plain)):
            raise _build_error(misread, format_path(path), command)


def _read_as_sops_output(source: ValueFile) -> Mapping[str, str]:
    """Return the values that sops would mean; none unless the source is a piped dotenv file in plaintext."""
    if source.path is not None or source.is_encrypted:
        return {}
    if source.format is None or source.format.name != "dotenv":
        return {}
    try:
        return sops.read_dotenv(source.raw, "")
    except CorruptError:
        return {}


def _find_encrypted_file(plain: Mapping[str, str]) -> str | None:
    survey = Survey(get_current_directory(), NEARBY)
    paths = survey.list_files(lambda name: any(part in name.lower() for part in _NAME_PARTS))
    return next((path for path in paths if sops.is_plaintext_of(plain, survey.read_bytes(path))), None)


def _build_error(names: Sequence[str], path: str, command: str) -> ConflictError:
    return ConflictError(
        f"the input is {path}, decrypted, and `sops exec-env` reads the quotes, spaces or escapes of "
        f"{join_first(names)} differently than a dotenv loader; nothing was stored",
        hint=f"run `{command} {quote_argument(path)}` for the values of `sops exec-env`; if your app loads a "
        "decrypted file, pass that file instead",
    )
