"""`Secret`: a value that is masked when printed."""

import builtins
import functools
import os
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from typing import Any
lazy import datetime
lazy from _operator import _compare_digest as compare_digest  # `hmac`'s, without importing that
lazy from hashlib import blake2b

from factorywager.errors import ArgumentTypeError, ArgumentValueError, CorruptError

from .locked import LockedBuffer

REDACTED = "**********"
PROTECTED_PREFIX = b"fw-protected:"  # of the stored form of a protected value


@functools.cache
def _hash_key() -> bytes:
    return os.urandom(16)


class Secret:
    """A secret value, held in locked memory. Use ``reveal`` or ``lease`` to read it.

    It appears as ``**********`` in ``repr``, ``str``, ``format``, logs, tracebacks with locals, ``json`` (with
    ``default=str``), ``dataclasses.asdict`` and pydantic's dumps. It cannot be pickled, and ``==`` compares in constant
    time.

    Args:
        value: a string, or its UTF-8 bytes. The bytes are copied, so you can zero a ``bytearray`` afterwards. A ``str``
            or ``bytes`` object stays on Python's heap until that memory is reused.

    Attributes:
        expires: the expiry date as a timezone-aware datetime, or ``None`` if there is none or it is unknown.

    Raises:
        ArgumentTypeError: the value is not a string or bytes.
        ArgumentValueError: the string contains a lone surrogate, which UTF-8 cannot encode.
    """

    __slots__ = ("_buffer", "expires")

    expires: datetime.datetime | None

    def __init__(self, value: str | builtins.bytes | bytearray | memoryview) -> None:
        if isinstance(value, str):
            try:
                value = value.encode()
            except UnicodeEncodeError:
                value = ""  # and the error carries all of it in its `object`, so it must not be the next one's context
            if isinstance(value, str):
                raise ArgumentValueError("Expected 'value' to be text that UTF-8 can encode")
        elif not isinstance(value, (bytes, bytearray, memoryview)):
            raise ArgumentTypeError("Expected 'value' to be a string")
        with memoryview(value).cast("B") as source:
            self._buffer = LockedBuffer(len(source))
            self._buffer.view[:] = source
        self.expires = None

    @classmethod
    def adopt(cls, buffer: LockedBuffer, expires: datetime.datetime | None = None) -> Secret:
        """Take ownership of a locked buffer that holds a decrypted value, without copying it."""
        secret = cls.__new__(cls)
        secret._buffer = buffer
        secret.expires = expires
        return secret

    def reveal(self) -> str:
        """Return the value as a `str`. Python cannot wipe that copy from memory.

        Raises:
            CorruptError: the value is not valid UTF-8, because another application stored binary data.
            SecretReleasedError: the secret was wiped, or this process is a forked child.
        """
        try:
            return str(self._buffer.view, "utf-8")
        except UnicodeDecodeError:  # it carries all bytes in its `object`, so it must not be the next one's context
            pass
        raise CorruptError(
            "the value is not valid UTF-8",
            hint="another application probably stored binary data; read the raw bytes with lease()",
        )

    @contextmanager
    def lease(self) -> Iterator[memoryview]:
        """Borrow the bytes as a read-only view for a ``with`` block. The secret is wiped when the block ends."""
        view = self._buffer.view.toreadonly()
        try:
            yield view
        finally:
            try:
                view.release()
                released_views = 1
            except BufferError:  # something still uses it (ctypes, numpy, re): zeroed all the same, and not used again
                released_views = 0
            self._buffer.wipe(released_views=released_views)

    @property
    def bytes(self) -> memoryview:
        """A read-only view of the bytes, for stores to encrypt. Call its ``release()`` before wiping the secret."""
        return self._buffer.view.toreadonly()

    @property
    def empty(self) -> bool:
        """Whether the value is empty."""
        return len(self._buffer.view) == 0

    def wipe(self) -> None:
        """Overwrite the value with zeros. Any later use raises `SecretReleasedError`."""
        self._buffer.wipe()

    def __eq__(self, other: object) -> bool:
        if not isinstance(other, Secret):
            return NotImplemented
        return compare_digest(self._buffer.view, other._buffer.view)

    def __hash__(self) -> int:
        """Equal secrets have equal hashes, for as long as this process runs: the hash is keyed at random."""
        return int.from_bytes(blake2b(self._buffer.view, digest_size=8, key=_hash_key()).digest(), "big")

    def __len__(self) -> int:
        """The number of bytes of the UTF-8 form."""
        return len(self._buffer.view)

    def __bool__(self) -> bool:
        """Whether the value has any bytes."""
        return len(self._buffer.view) > 0

    def __repr__(self) -> str:
        return f"Secret({REDACTED!r})"

    def __str__(self) -> str:
        return REDACTED

    def __format__(self, spec: str) -> str:
        return format(REDACTED, spec)

    @property
    def __dict__(self) -> Any:  # type: ignore[override]
        """The mask, for serializers that call `vars` on unknown objects, as FastAPI does."""
        return REDACTED

    def __copy__(self) -> Secret:
        return self

    def __deepcopy__(self, memo: object) -> Secret:  # dataclasses.asdict copies every field
        return self

    def __reduce__(self) -> tuple[object, ...]:
        raise TypeError("cannot pickle a Secret, because that would expose its value")

    @classmethod
    def __get_pydantic_core_schema__(cls, source: Any, handler: Any) -> Any:
        """Lets pydantic models have `Secret` fields: they accept text, and dump ``**********`` to JSON."""
        from pydantic_core import PydanticCustomError, core_schema  # noqa: PLC0415 - optional

        def validate(value: Any) -> Secret:
            try:
                return value if isinstance(value, cls) else cls(value)
            except ArgumentTypeError:  # pydantic would let a TypeError through, past its own ValidationError
                raise PydanticCustomError("secret_type", "Input should be a string or a Secret") from None

        return core_schema.no_info_plain_validator_function(
            validate,
            serialization=core_schema.plain_serializer_function_ser_schema(str, when_used="json"),
        )

    @classmethod
    def __get_pydantic_json_schema__(cls, schema: Any, handler: Any) -> dict[str, Any]:
        return {"type": "string", "format": "password", "writeOnly": True}


def is_protected(value: Secret) -> bool:
    """Return whether a value is the stored form of a protected secret."""
    return value._buffer.view[: len(PROTECTED_PREFIX)] == PROTECTED_PREFIX


def find_protected(values: Mapping[str, Secret]) -> list[str]:
    """Return the names of the values for which `is_protected` is true, without a function call for each."""
    size = len(PROTECTED_PREFIX)
    return [name for name, value in values.items() if (value._buffer._view or b"")[:size] == PROTECTED_PREFIX]
