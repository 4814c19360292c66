"""Decrypt a sops file with the user's own ``sops``.  The plaintext passes only through a pipe."""

import json
import os
from collections.abc import Callable, Sequence
from typing import TYPE_CHECKING, Final, NamedTuple

from factorywager.errors import AuthenticationError, CorruptError, FactoryWagerError, PlatformError, UnavailableError
from factorywager.formats import registry, sops
from factorywager.formats.found import FoundValue
from factorywager.formats.names import redact_keys
from factorywager.formats.recognition import detect_format
from factorywager.model.shell import quote_argument
from factorywager.system.user_programs import is_installed, run_user_program

if TYPE_CHECKING:
    from factorywager.flow import Flow

    from .value_files import ValueFile

# sops's exit statuses (cmd/sops/codes/codes.go)
_CANNOT_DUMP: Final = 4
_MODIFIED: Final = (24, 25, 51, 52)  # the MAC or a value cannot be decrypted; the MAC differs, or is missing
_NO_KEY: Final = 128


class DecryptedFile(NamedTuple):
    """A decrypted file.

    Attributes:
        source: it has the encrypted bytes, and the decrypted values.
        is_flat: whether all its values are top-level variables, as ``sops exec-env`` requires.
    """

    source: ValueFile
    is_flat: bool


def decrypt_file(source: ValueFile, timeout: float | None, *, at_terminal: bool = False) -> Flow[DecryptedFile]:
    """Decrypt a file that `sops.detect_type` recognizes.

    Raises:
        UnavailableError: sops is not installed.
        AuthenticationError: sops has no key for the file.
        CorruptError: the file was changed without sops, or a value is not text.
        PlatformError, DeadlineError: sops failed for another reason.
    """
    title, kind = source.given_path or "", sops.detect_type(source.raw)
    assert kind is not None
    if not is_installed("sops"):
        raise UnavailableError(
            f"{title} is encrypted with sops, but sops was not found in PATH",
            hint="install sops (https://getsops.io), then run this command again",
        )

    def decrypt(output: str) -> Flow[bytes | None]:
        """The plaintext in a format; ``None`` if that format cannot hold it."""
        # sops has had --decrypt much longer than the command, which is needed only for standard input
        type_options = ["--input-type", kind, "--output-type", output]
        argv = ["sops", "--decrypt", *type_options, source.path] if source.path else ["sops", "decrypt", *type_options]
        stdin = b"" if source.path else source.raw
        result = yield from run_user_program(argv, timeout, at_terminal=at_terminal, stdin_data=stdin)
        if result.status == _CANNOT_DUMP and output != kind:
            return None
        if result.status:
            raise _explain_failure(result.status, title, kind)
        return result.output

    if sops.is_whole_file(source.raw, title):
        plain, name = (yield from decrypt("binary")) or b"", sops.strip_marker(title)
        file_format = detect_format(plain, name)
        values, is_flat = file_format.read(plain, title, os.environ), file_format.name in ("dotenv", "shell")
    elif (variables := (yield from _read_variables(source.raw, title, kind, decrypt))) is not None:
        values, is_flat = redact_keys([FoundValue(name, value) for name, value in variables.items()]), True
    else:
        values, is_flat = registry.by_name(kind).read((yield from decrypt(kind)) or b"", title, {}), False
    return DecryptedFile(source._replace(format=registry.by_name(kind), values=_drop_positions(values)), is_flat)


def _read_variables(
    raw: bytes, title: str, kind: str, decrypt: Callable[[str], Flow[bytes | None]]
) -> Flow[dict[str, str] | None]:
    """The variables as ``sops exec-env`` sets them; ``None`` if the file has more than top-level variables."""
    if kind == "ini":
        sections = json.loads((yield from decrypt("json")) or b"{}")
        top_level: dict[str, str] = sections.pop("DEFAULT", {})
        return None if any(sections.values()) else top_level

    # Of several YAML documents, sops would convert only the first.
    if sops.count_documents(raw) > 1:
        return None

    # Only the dotenv output spells numbers and dates as exec-env does.
    plain = yield from decrypt("dotenv")
    if plain is None:  # sops cannot write this file as dotenv lines
        return None
    variables = sops.read_dotenv(plain, title)
    if kind == "dotenv":
        return variables

    # That output has \n both for a newline and for those two characters. Only the JSON output tells them apart.
    ambiguous = [name for name, value in variables.items() if "\n" in value]
    if ambiguous:
        exact = json.loads((yield from decrypt("json")) or b"{}")
        variables |= {name: exact[name] for name in ambiguous if name in exact}
    return variables


def _drop_positions(values: Sequence[FoundValue]) -> list[FoundValue]:
    """The values without their places in the plaintext, which is in no file.  All count as secrets."""
    return [
        value._replace(line=None, slots=(), overridden_slots=(), overridden_values=(), secret=True) for value in values
    ]


def _explain_failure(status: int, title: str, kind: str) -> FactoryWagerError:
    """The error for an exit status.  sops's own message is not shown, because it may quote the file."""
    command = f"`sops decrypt --input-type {kind} --output-type {kind} {quote_argument(title)}`"
    if status == _NO_KEY:
        return AuthenticationError(
            f"cannot decrypt {title}: sops found no key that opens it",
            hint=f"set SOPS_AGE_KEY_FILE or sign in to your key service; {command} lists the keys that it tried",
        )
    if status in _MODIFIED:
        return CorruptError(
            f"cannot decrypt {title}: it was modified without sops, or is damaged (MAC mismatch)",
            hint="restore the file, for example from git, and change it only with `sops edit`",
        )
    return PlatformError(
        f"cannot decrypt {title}: sops exited with status {status}", hint=f"run {command} to see its error message"
    )
