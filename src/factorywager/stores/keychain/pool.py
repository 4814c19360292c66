"""`ReleasePool`: the Core Foundation objects of one call, released together and exactly once; secrets are
zeroed first.
"""

import ctypes
from collections.abc import Mapping, Sequence
from ctypes import c_char, c_long, c_uint32, c_void_p
from typing import Final

from factorywager.errors import PlatformError
from factorywager.model import Secret
from factorywager.model.locked import LockedBuffer

from .frameworks import UTF8, CFRange, Frameworks
from .translate import STORE, check_status

_PATH_MAX: Final = 1024  # PATH_MAX of macOS


class ReleasePool:
    """Owns objects until its ``with`` block ends.

    Core Foundation's rule: the result of a function with *Create* or *Copy* in its name belongs to the caller (`own`);
    the result of one with *Get* belongs to its container and is never released here.
    """

    def __init__(self, frameworks: Frameworks) -> None:
        self._frameworks = frameworks
        self._owned: list[int] = []
        self._secrets: list[tuple[int, int]] = []

    def __enter__(self) -> ReleasePool:
        return self

    def __exit__(self, *exception: object) -> None:
        self.release()

    def release(self) -> None:
        """Zero the secrets and release everything; a second call does nothing."""
        secrets, self._secrets = self._secrets, []
        for address, length in secrets:
            ctypes.memset(address, 0, length)
        owned, self._owned = self._owned, []
        for reference in reversed(owned):
            self._frameworks.cf.CFRelease(reference)

    def own(self, reference: int | None) -> int:
        """Take ownership of an object that a function created.

        Raises:
            PlatformError: it is null (no memory).
        """
        if not reference:
            raise PlatformError("macOS is out of memory", store=STORE)
        self._owned.append(reference)
        return reference

    def create_string(self, text: str) -> int:
        """A CFString."""
        encoded = text.encode()
        return self.own(self._frameworks.cf.CFStringCreateWithBytes(None, encoded, len(encoded), UTF8, False))

    def create_dictionary(self, pairs: Mapping[int, int]) -> int:
        """A CFDictionary, which retains its keys and values."""
        keys, values = (c_void_p * len(pairs))(*pairs), (c_void_p * len(pairs))(*pairs.values())
        frameworks = self._frameworks
        return self.own(
            frameworks.cf.CFDictionaryCreate(
                None, keys, values, len(pairs), frameworks.key_callbacks, frameworks.value_callbacks
            )
        )

    def create_array(self, values: Sequence[int]) -> int:
        """A CFArray, which retains its values."""
        frameworks = self._frameworks
        pointers = (c_void_p * len(values))(*values)
        return self.own(frameworks.cf.CFArrayCreate(None, pointers, len(pointers), frameworks.array_callbacks))

    def create_data(self, value: Secret) -> int:
        """A CFData with the secret's bytes, zeroed when this pool ends."""
        cf = self._frameworks.cf
        with value.bytes as view:
            length = len(view)
            data = self.own(cf.CFDataCreateMutable(None, length))
            cf.CFDataSetLength(data, length)
            address = cf.CFDataGetMutableBytePtr(data)
            if length:
                self._secrets.append((address, length))
                (c_char * length).from_address(address).raw = view  # type: ignore[assignment]  # any buffer will do
        # A caller that gave up has wiped its value; the zeros must not be stored: this raises.
        value.bytes.release()
        return data

    def take_secret(self, data: int) -> Secret:
        """The bytes of a CFData that this pool owns, moved to locked memory.

        The type is immutable, but the memory is an ordinary allocation made for this call; it is zeroed unless
        something else retains it.
        """
        cf = self._frameworks.cf
        self.expect(data, "CFData")
        length = cf.CFDataGetLength(data)
        buffer = LockedBuffer(length)
        if length:
            address = cf.CFDataGetBytePtr(data)
            target = (c_char * length).from_buffer(buffer.view)
            ctypes.memmove(target, address, length)
            del target
            if cf.CFGetRetainCount(data) == 1:
                ctypes.memset(address, 0, length)
        return Secret.adopt(buffer)

    # --- reading objects of other owners ------------------------------------------------------

    def is_a(self, reference: int | None, kind: str) -> bool:
        """Whether this is an object of a type, such as ``CFString``."""
        cf = self._frameworks.cf
        return bool(reference) and cf.CFGetTypeID(reference) == getattr(cf, f"{kind}GetTypeID")()

    def expect(self, reference: int | None, kind: str) -> None:
        """Check that an object has the given type, as `is_a` does.

        Raises:
            PlatformError: it is another type.
        """
        if not self.is_a(reference, kind):
            raise PlatformError(
                f"unexpected result from the Keychain: expected a {kind}",
                hint="please report this as a bug",
                store=STORE,
            )

    def read_text(self, string: int) -> str:
        """The text of a CFString."""
        cf = self._frameworks.cf
        length = cf.CFStringGetLength(string)
        buffer = ctypes.create_string_buffer(cf.CFStringGetMaximumSizeForEncoding(length, UTF8) + 1)
        used = c_long()
        cf.CFStringGetBytes(string, CFRange(0, length), UTF8, 0, False, buffer, len(buffer), ctypes.byref(used))
        return buffer.raw[: used.value].decode()

    def read_array(self, array: int) -> list[int]:
        """The values of a CFArray, which still belong to it."""
        cf = self._frameworks.cf
        return [cf.CFArrayGetValueAtIndex(array, index) for index in range(cf.CFArrayGetCount(array))]

    def read_path(self, keychain: int) -> str:
        """The path of a keychain's file."""
        size, path = c_uint32(_PATH_MAX), ctypes.create_string_buffer(_PATH_MAX)
        check_status(self._frameworks.sec.SecKeychainGetPath(keychain, ctypes.byref(size), path))
        return path.raw[: size.value].decode(errors="replace")
