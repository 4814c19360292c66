"""`FileSource`: a file of values in the project, in any format that `migrate` reads; it is never written."""

from collections.abc import Callable, Mapping, Sequence
from typing import Final

from factorywager.errors import CorruptError, FactoryWagerError, LockedError, NotFoundError, make_untrusted_error
from factorywager.flow import Deadline, Flow, Work
from factorywager.model import Secret
from factorywager.model.paths import identify_path
from factorywager.model.reference import DOTENVX_CIPHERTEXT
from factorywager.project.location import is_within
from factorywager.project.manifest.compiled import Declaration
lazy from factorywager.detection.indirect_values import describe_indirect_value
lazy from factorywager.formats.recognition import detect_format
lazy from factorywager.system.files.reading import FileKind, read_user_file

from .source import NO_FILE, SourceAnswer
lazy from .age_files import AGE_HEADERS, decrypt_age_file

_MAX_BYTES: Final = 1 << 24  # bytes
_ENCRYPTED_VALUE_HINT: Final = (
    "decrypt it with its own tool in a `command` source, or run `fw secret migrate` to move the values to the store"
)


class FileSource:
    """The values of a file.

    Args:
        path: absolute.
        root: the project's directory.
        allowed: whether a file outside of it may be read; asked only then.
        identity: finds the key that opens the file if it is encrypted; also returns the place that was searched.
    """

    may_block = is_text = True
    is_expensive = False

    def __init__(
        self,
        name: str,
        path: str,
        root: str,
        environment: Mapping[str, str],
        allowed: Callable[[], bool],
        identity: Callable[[Deadline], Flow[tuple[Secret | None, str]]],
    ) -> None:
        self.name = name
        self._path = path
        self._root = root
        self._environment = environment
        self._allowed = allowed
        self._identity = identity

    def describe_location(self, declaration: Declaration) -> str:
        return f"{self.name} ({self._path})"

    def read(self, wanted: Sequence[Declaration], deadline: Deadline) -> Flow[SourceAnswer]:
        try:
            raw = yield Work(lambda: self._read_bytes(deadline), deadline)
        except NotFoundError:
            return SourceAnswer({}, {}, dict.fromkeys((declaration.variable for declaration in wanted), NO_FILE))
        path = self._path
        if raw.startswith(AGE_HEADERS):
            raw = yield from self._decrypt(deadline)
            path = path.removesuffix(".age")
        texts = yield Work(lambda: detect_format(raw, path).read_values(raw, path, self._environment), deadline)
        values: dict[str, Secret] = {}
        failures: dict[str, FactoryWagerError] = {}
        for declaration in wanted:
            named = declaration.name_in_source(self.name)
            text = texts.get(named) if named else texts.get(declaration.variable, texts.get(declaration.entry))
            if text is None:
                continue
            if _is_encrypted(text):
                failures[declaration.variable] = CorruptError("the value is encrypted", hint=_ENCRYPTED_VALUE_HINT)
            else:
                values[declaration.variable] = Secret(text)
        return SourceAnswer(values, failures)

    def _read_bytes(self, deadline: Deadline) -> bytes:
        real = identify_path(self._path)
        if not is_within(real, identify_path(self._root)) and not self._allowed():
            raise make_untrusted_error(f"{self._path} is outside the project")
        return read_user_file(real, FileKind("a source file", _MAX_BYTES), deadline).raw

    def _decrypt(self, deadline: Deadline) -> Flow[bytes]:
        identity, place = yield from self._identity(deadline)
        if identity is None:
            raise LockedError(
                f"{self._path} is encrypted with age, but no identity was found in {place}",
                hint="store an identity file from age-keygen, or an SSH private key, as that secret",
            )
        try:
            return (
                yield from decrypt_age_file(
                    identify_path(self._path), identity, self._environment, deadline, _MAX_BYTES
                )
            )
        finally:
            identity.wipe()


def _is_encrypted(text: str) -> bool:
    # dotenvx 3 may still decrypt it in the program's environment, so `stored_ciphertext` decides.
    if text.startswith(DOTENVX_CIPHERTEXT.decode()):
        return False
    description = describe_indirect_value(text.strip())
    return description is not None and description.startswith("encrypted")
