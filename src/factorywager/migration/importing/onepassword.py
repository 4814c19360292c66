"""Resolve the 1Password references in dotenv files through ``op``, as ``op run --env-file`` would."""

import os
import re
from collections.abc import Iterator, Mapping, Sequence
from typing import TYPE_CHECKING, Final, NamedTuple

from factorywager.errors import (
    AuthenticationError,
    CorruptError,
    FactoryWagerError,
    NotFoundError,
    PlatformError,
    UnavailableError,
)
from factorywager.formats import sops
from factorywager.formats.classification import find_suspicion
from factorywager.model.op_references import OP_REFERENCE, has_op_reference
from factorywager.model.shell import quote_argument
lazy from factorywager.migration.init.declarable import is_declarable
lazy from factorywager.system.user_programs import is_installed, run_user_program

if TYPE_CHECKING:
    from factorywager.flow import Flow
    from factorywager.formats.found import FoundValue

    from .reading import ImportFile

OP_REASON: Final = "a 1Password reference"

_VARIABLE: Final = re.compile(r"\\([$\\\"])|\$\{([A-Za-z_]\w*)(?::-([^}]*))?\}|\$([A-Za-z_]\w*)")
_COMPLETE: Final = re.compile(r"op://[^/?]+(?:/[^/?]+){2,3}(?:\?[^/]+)?")
_ONE_TIME: Final = re.compile(r"[?&]attr(?:ibute)?=t?otp\b", re.IGNORECASE)
# op exits with status 1 after any error, so only its message tells them apart
_SIGNED_OUT: Final = re.compile(
    r"not (?:currently )?signed in|no accounts? (?:configured|found)|session (?:expired|token)|no active session"
    r"|authoriz|authenticat|desktop app|op signin"
)
_NOT_FOUND: Final = re.compile(r"isn't an? (?:item|vault|field)|does not have a field|not found|no item matched")


class OpValue(NamedTuple):
    """A value that is, or contains, references.

    Attributes:
        text: the value, with its variables filled in.
        problem: why it cannot be imported, as a clause.
        value: the real value, once it is read.
    """

    file: ImportFile
    name: str
    text: str
    problem: str | None = None
    value: str | None = None

    def __repr__(self) -> str:
        return f"OpValue({self.name!r})"

    @property
    def references(self) -> list[str]:
        """The references in it."""
        return [match[match.lastgroup or 0] for match in OP_REFERENCE.finditer(self.text)]


def find_op_values(files: Sequence[ImportFile], environment: Mapping[str, str]) -> Iterator[OpValue]:
    """The values with references, in the order of the files."""
    for file in files:
        if b"op://" not in file.source.raw or sops.is_encrypted(file.source.raw):
            continue
        known = dict(environment)
        for variable in file.source.values:
            text, parts = _expand(file, variable, known)
            written = _read_raw_value(file, variable).strip("'\"")
            # a line that is built from ${NAME} can stay in the file, but not every loader expands $NAME
            if has_op_reference(written if "${" in written else text):
                op_value = OpValue(file, variable.key, text)
                yield op_value._replace(problem=_find_problem(op_value, parts))
            known[variable.key] = text


def read_op_values(values: Sequence[OpValue], timeout: float | None, *, at_terminal: bool) -> Flow[list[OpValue]]:
    """Return these values with their references resolved.  Each reference is read once.

    Raises:
        UnavailableError: op is not installed.
        AuthenticationError: it is signed out, or the user did not authorize it.
        NotFoundError, CorruptError, PlatformError, DeadlineError: a reference cannot be read.
    """
    if not is_installed("op"):
        raise UnavailableError(
            f"cannot read {values[0].name} from 1Password: the 1Password CLI (op) was not found in PATH",
            hint="install it (https://developer.1password.com/docs/cli) and sign in, then run this command again",
        )

    resolved: dict[str, str] = {}
    for op_value in values:
        for reference in op_value.references:
            if reference in resolved:
                continue
            result = yield from run_user_program(
                ["op", "read", "--no-newline", reference], timeout, at_terminal=at_terminal
            )
            if result.status:
                raise _explain_failure(op_value.name, reference, result.status, result.errors)
            try:
                resolved[reference] = result.output.decode()
            except UnicodeDecodeError:
                raise CorruptError(
                    f"the value of {op_value.name} in 1Password is not UTF-8 text",
                    hint=f"add `--except {op_value.name}` to import the other secrets",
                ) from None

    filled = [
        op_value._replace(value=OP_REFERENCE.sub(lambda match: resolved[match[match.lastgroup or 0]], op_value.text))
        for op_value in values
    ]
    return [_check_value(op_value) for op_value in filled]


def _check_value(op_value: OpValue) -> OpValue:
    if not op_value.value:
        return op_value._replace(value=None, problem="its field in 1Password is empty")
    if op_value.value.startswith(("op://", "fw://")):
        return op_value._replace(value=None, problem="its field in 1Password contains another reference")
    return op_value


def _read_raw_value(file: ImportFile, found_value: FoundValue) -> str:
    if not found_value.slots:
        return found_value.value
    return file.source.raw[found_value.slots[-1].begin : found_value.slots[-1].end].decode().replace("\r\n", "\n")


def _expand(file: ImportFile, found_value: FoundValue, known: Mapping[str, str]) -> tuple[str, dict[str, str | None]]:
    """A value as ``op run`` reads it, and the variables that it is built from; ``None`` for one that is not set."""
    written, parts = _read_raw_value(file, found_value), dict[str, str | None]()
    if "$" not in written:
        return found_value.value, parts
    if written.startswith("'"):
        return written[1:-1], parts

    def replace(match: re.Match[str]) -> str:
        if match[1]:
            return match[1]
        name = match[2] or match[4]
        parts[name] = known.get(name) if match[3] is None else known.get(name) or match[3]
        value = parts[name] or ""
        whole = OP_REFERENCE.fullmatch(value)
        return f"{{{{ {value} }}}}" if whole and whole["whole"] else value

    return _VARIABLE.sub(replace, written[1:-1] if written.startswith('"') else written), parts


def _find_problem(op_value: OpValue, parts: Mapping[str, str | None]) -> str | None:
    if not is_declarable(op_value.name):
        return "its name is not valid in factorywager.toml"
    references = op_value.references
    for name, value in parts.items():
        if value is None:
            return f"its 1Password reference needs ${name}, which is not set; set it, then import again"
        # a reference is shown to the user, and is an argument of op
        if any(value in reference for reference in references) and find_suspicion(name, value) is not None:
            return f"its 1Password reference is built from ${name}, which looks like a secret"
    if not references or not all(
        reference.isprintable() and _COMPLETE.fullmatch(reference) for reference in references
    ):
        return "its 1Password reference is invalid; expected op://VAULT/ITEM/FIELD or op://VAULT/ITEM/SECTION/FIELD"
    if any(map(_ONE_TIME.search, references)):
        return "it refers to a one-time code in 1Password, which expires; keep using `op run` for it"
    return None


def _explain_failure(name: str, reference: str, status: int, errors: str) -> FactoryWagerError:
    failed = f"cannot read {name} from 1Password"
    message = errors.replace(reference, "").lower()

    if _NOT_FOUND.search(message):
        return NotFoundError(
            f"{failed}: {reference} was not found",
            hint=f"check the reference and the account (OP_ACCOUNT), or add `--except {name}`",
        )
    if _SIGNED_OUT.search(message):
        sign_in = "op signin" if os.name == "nt" else "eval $(op signin)"
        return AuthenticationError(
            f"{failed}: op is not signed in, or was not authorized",
            hint=f"unlock the 1Password app or run `{sign_in}`, then run this command again",
        )
    return PlatformError(
        f"{failed}: op exited with status {status}",
        hint=f"run `op read {quote_argument(reference)}` to see its error message",
    )
