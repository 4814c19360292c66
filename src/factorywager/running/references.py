"""Find the variables whose values are references, and resolve them."""

from collections.abc import Mapping, Sequence

from factorywager.errors import ArgumentValueError, CorruptError, FactoryWagerError
from factorywager.flow import Flow
from factorywager.model import Secret
from factorywager.model.reference import MAX_REFERENCE_LENGTH, SCHEME, Reference, is_reference, parse
from factorywager.operations import Operations
lazy from factorywager.formats.dotenv import find_commented_references, read_values
lazy from factorywager.model.paths import get_current_directory
lazy from factorywager.project.dotenv.syntax.lines import index_lines
lazy from factorywager.project.folder_services import find_folder_service
lazy from factorywager.project.sources.bulk import build_not_found_error, read_references
lazy from factorywager.system.files.reading import decode_file_text, read_regular_file

_SCHEME = SCHEME.encode()


def find_references(
    variables: Mapping[bytes, bytes], source_label: str, *, whole: bool = True
) -> dict[bytes, Reference]:
    """Return the reference in each variable that has one.

    Args:
        source_label: where the variables are, for errors: ``the environment``.
        whole: whether a reference within a longer text is an error; a shell's variables may hold any text.

    Raises:
        CorruptError: a value begins like a reference and is not one.
        ArgumentValueError: a reference is inside a longer text.
    """
    references = {}
    for name, value in variables.items():
        offset = value.find(_SCHEME)
        if offset == 0 and len(value) <= MAX_REFERENCE_LENGTH:
            try:
                references[name] = parse(value.decode(errors="replace"))
            except CorruptError as error:
                error.message = f"{_decode_name(name)} in {source_label}: {error.message}"
                raise
        elif whole and offset > 0 and not value[offset - 1 : offset].isalnum():
            raise ArgumentValueError(
                f"{_decode_name(name)} in {source_label} has a reference inside a longer value, "
                "where it cannot be resolved",
                hint="make the reference the whole value, or compose the value in factorywager.toml",
            )
    return references


def find_unresolved_in_dotenv(parent: Mapping[bytes, bytes]) -> tuple[list[str], list[str]]:
    """Find the unset variables that have a reference in the current directory's ``.env``.

    Returns two lists: those with a reference as their value, and those with a comment or reference from `import`.

    Only the user may decide that a file of variables counts: it may be another person's.
    """
    try:
        text = read_regular_file(".env", 1 << 20)
        values = read_values(text, ".env", {}, lenient=True) if _SCHEME in text else {}
    except OSError, FactoryWagerError:
        return [], []
    commented = [comment.key for comment in find_commented_references(text) if comment.key not in values]
    if commented:
        if find_folder_service(get_current_directory(), above=False) is None:  # a person has made the comments
            commented = []
    if b"FW_" in text:
        commented += [line.name for line in index_lines(decode_file_text(text)).values() if line.form == "reference"]
    referring = [name for name, value in values.items() if is_reference(value)]
    return _select_unset(referring, parent), _select_unset(commented, parent)


def _select_unset(names: Sequence[str], parent: Mapping[bytes, bytes]) -> list[str]:
    return [name for name in names if name.encode() not in parent]


def resolve_references(operations: Operations, wanted: Mapping[bytes, Reference]) -> Flow[dict[bytes, bytes]]:
    """The value of each variable's entry, as an environment holds it: one request for each service.

    A reference is followed once: what an entry holds is the value, whatever it looks like.

    Raises:
        AccessDeniedError: an entry belongs to this program itself.
        NotFoundError: entries are missing; the message has every one, with its variable.
        CorruptError: a value has a null character, which ends a variable.
        StoreError: the store failed.
    """
    if not wanted:
        return {}
    result = yield from read_references(operations, wanted.values())
    try:
        for variable, reference in wanted.items():
            if (failure := result.failures.get(reference)) is not None:
                failure.message = f"cannot read {_decode_name(variable)}: {failure.message}"
                raise failure
        missing = {
            _decode_name(name): reference for name, reference in wanted.items() if reference not in result.values
        }
        if missing:
            raise (yield from build_not_found_error(operations, missing))
        values = {
            reference: _to_variable_value(operations, reference, value) for reference, value in result.values.items()
        }
        return {variable: values[reference] for variable, reference in wanted.items()}
    finally:
        for value in result.values.values():
            value.wipe()


def _to_variable_value(operations: Operations, reference: Reference, value: Secret) -> bytes:
    with value.lease() as view:
        text = bytes(view)
    if b"\0" in text:
        raise operations.error(
            CorruptError,
            "the value contains a NUL byte, which is not allowed in an environment variable",
            reference.ref,
            hint="pass it as a file: declare it with `as` in factorywager.toml",
        )
    return text


def _decode_name(name: bytes) -> str:
    return name.decode(errors="backslashreplace")
