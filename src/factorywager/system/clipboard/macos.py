"""The macOS clipboard, through AppKit's NSPasteboard. The value is marked as a secret, which `pbcopy` cannot do.

Sources: AppKit's NSPasteboard.h and NSPasteboardItem.h, Foundation's NSString.h, objc/message.h, and nspasteboard.org
for the marker that clipboard managers look for.
"""

import ctypes
import time
from collections.abc import Iterator
from contextlib import contextmanager
from ctypes import c_byte, c_char_p, c_long, c_ulong, c_void_p
from typing import TYPE_CHECKING, Any, Final

from factorywager.errors import PlatformError

if TYPE_CHECKING:
    from factorywager.model import Secret

    from .fingerprint import ValueFingerprint

# Absolute, on a volume that macOS seals. dlsym(3) also finds the Objective-C runtime through it, as a dependency.
_APPKIT: Final = "/System/Library/Frameworks/AppKit.framework/AppKit"

_TEXT: Final = b"public.utf8-plain-text"  # NSPasteboardTypeString
_CONCEALED: Final = b"org.nspasteboard.ConcealedType"
_CURRENT_HOST_ONLY: Final = 1  # NSPasteboardContentsCurrentHostOnly: not for Universal Clipboard
_UTF8: Final = 4  # NSUTF8StringEncoding

_Object = c_void_p
_Bool = c_byte  # a signed char on Intel, and a bool on Apple silicon

# selector: its result, then its arguments
_METHODS: Final[dict[str, tuple[Any, ...]]] = {
    "alloc": (_Object,),
    "new": (_Object,),
    "autorelease": (_Object,),
    "drain": (None,),
    "initWithBytes:length:encoding:": (_Object, c_void_p, c_ulong, c_ulong),
    "UTF8String": (c_char_p,),
    "arrayWithObject:": (_Object, _Object),
    "generalPasteboard": (_Object,),
    "prepareForNewContentsWithOptions:": (c_long, c_ulong),
    "clearContents": (c_long,),
    "changeCount": (c_long,),
    "writeObjects:": (_Bool, _Object),
    "setString:forType:": (_Bool, _Object, _Object),
    "stringForType:": (_Object, _Object),
}


class MacClipboard:
    """The general pasteboard.

    Raises:
        PlatformError: AppKit cannot be loaded.
    """

    is_serving = False

    def __init__(self) -> None:
        try:
            self._appkit = ctypes.CDLL(_APPKIT)
            for function in (self._appkit.objc_getClass, self._appkit.sel_registerName):
                function.restype, function.argtypes = c_void_p, (c_char_p,)
        except OSError, AttributeError:
            raise _explain_unreachable() from None
        self._change_count = 0

    def put(self, value: Secret) -> None:
        """Put a value on the pasteboard, marked as a secret.

        Raises:
            PlatformError: the value is not text, or the pasteboard rejects it.
        """
        with self._open_pasteboard() as pasteboard:
            with value.bytes as view:
                text = self._create_string(view)
            if not text:
                raise PlatformError("the value is not UTF-8 text, so it cannot be copied to the clipboard")

            # Both types are in one item, so that a clipboard manager never sees the text without the marker.
            item = self._send(self._send(self._get_class("NSPasteboardItem"), "new"), "autorelease")
            is_ready = all(
                self._send(item, "setString:forType:", content, self._create_string(kind))
                for kind, content in ((_CONCEALED, self._create_string(b"")), (_TEXT, text))
            )
            items = self._send(self._get_class("NSArray"), "arrayWithObject:", item)

            self._change_count = self._send(pasteboard, "prepareForNewContentsWithOptions:", _CURRENT_HOST_ONLY)
            if not (is_ready and self._send(pasteboard, "writeObjects:", items)):
                raise PlatformError("the clipboard rejected the value", hint="try again")

    def wait(self, seconds: float) -> bool:
        time.sleep(seconds)
        return True

    def holds(self, fingerprint: ValueFingerprint) -> bool:
        """The text is read only after a change: a clipboard manager may have put the same text there again."""
        with self._open_pasteboard() as pasteboard:
            if self._send(pasteboard, "changeCount") == self._change_count:
                return True
            text = self._send(pasteboard, "stringForType:", self._create_string(_TEXT))
            return bool(text) and fingerprint.matches(self._send(text, "UTF8String") or b"")

    def empty(self) -> None:
        with self._open_pasteboard() as pasteboard:
            self._send(pasteboard, "clearContents")

    @contextmanager
    def _open_pasteboard(self) -> Iterator[int]:
        """The pasteboard, within an autorelease pool."""
        pool = self._send(self._get_class("NSAutoreleasePool"), "new")
        try:
            pasteboard = self._send(self._get_class("NSPasteboard"), "generalPasteboard")
            if not pasteboard:
                raise _explain_unreachable()
            yield pasteboard
        finally:
            self._send(pool, "drain")

    def _create_string(self, data: bytes | memoryview) -> int | None:
        """An autoreleased NSString; ``None`` if the data is not UTF-8."""
        copy = (ctypes.c_char * len(data)).from_buffer_copy(data)
        try:
            blank = self._send(self._get_class("NSString"), "alloc")
            string = self._send(blank, "initWithBytes:length:encoding:", copy, len(data), _UTF8)
        finally:
            ctypes.memset(copy, 0, len(data))
        return self._send(string, "autorelease") if string else None

    def _get_class(self, name: str) -> Any:
        return self._appkit.objc_getClass(name.encode())

    def _send(self, receiver: int, selector: str, *arguments: object) -> Any:
        """Call a method. objc_msgSend must be cast to the method's exact type: it is not variadic."""
        result, *types = _METHODS[selector]
        send = ctypes.CFUNCTYPE(result, _Object, c_void_p, *types)(("objc_msgSend", self._appkit))
        return send(receiver, self._appkit.sel_registerName(selector.encode()), *arguments)


def _explain_unreachable() -> PlatformError:
    return PlatformError(
        "the macOS clipboard is not available in this session",
        hint="run the command in a terminal on the desktop, or print the value instead of copying it",
    )
