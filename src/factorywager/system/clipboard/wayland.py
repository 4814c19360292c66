"""The clipboard of a Wayland compositor, by its data-control protocol: KWin, wlroots, COSMIC and others, but not GNOME.

`wl-copy` uses the same protocol, but up to version 2.2.1 it first writes its input to a file in /tmp.
Sources: the Wayland protocol's "Wire Format" and wayland.xml; ext-data-control-v1.xml, whose requests and events are
those of wlr-data-control-unstable-v1.xml; Klipper's x-kde-passwordManagerHint, which other clipboard managers heed too.
"""

import os
import select
import socket
import struct
import sys
from collections.abc import Iterator, Mapping
from contextlib import suppress
from typing import TYPE_CHECKING, Final

from factorywager.errors import PlatformError
from factorywager.flow import Deadline
lazy from factorywager.model import Secret
lazy from factorywager.system.files.descriptor import wait_readable

if TYPE_CHECKING:
    from .fingerprint import ValueFingerprint

assert sys.platform != "win32" or not TYPE_CHECKING  # mypy skips the rest for Windows

_CONTROLS: Final = ("ext_data_control_manager_v1", "zwlr_data_control_manager_v1")

_TEXT: Final = ("text/plain;charset=utf-8", "text/plain", "UTF8_STRING", "STRING", "TEXT")
_HINT, _SECRET = "x-kde-passwordManagerHint", b"secret"

_TIMEOUT: Final = 5.0  # seconds for an answer of the compositor, and for a program to take what it pastes
_MAX_READ_SIZE: Final = 4 << 20  # bytes that are read back; a longer text is not ours

_DISPLAY: Final = 1  # wl_display, the only object that exists from the start
_NULL_OBJECT: Final = 0

# Each kind of object numbers its events, and its requests, from 0.
_DISPLAY_ERROR: Final = 0
_REGISTRY_GLOBAL: Final = 0
_DEVICE_DATA_OFFER: Final = 0
_DEVICE_SELECTION: Final = 1
_SOURCE_SEND: Final = 0
_OFFER_DESTROY: Final = 1


def supports_data_control(environment: Mapping[str, str]) -> bool:
    """Whether the compositor lets programs without a window use the clipboard."""
    try:
        WaylandClipboard(environment).close()
    except PlatformError:
        return False
    return True


class WaylandClipboard:
    """A connection to the compositor, which asks us for the value whenever a program pastes it.

    Raises:
        PlatformError: there is no compositor, or it gives programs without a window no clipboard.
    """

    def __init__(self, environment: Mapping[str, str]) -> None:
        self._value: Secret | None = None
        self._socket = socket.socket(socket.AF_UNIX, socket.SOCK_STREAM)
        self._socket.settimeout(_TIMEOUT)
        self._received = b""
        self._descriptors: list[int] = []
        self._latest = _DISPLAY  # the object that was made last
        self._source = _NULL_OBJECT
        self._selection = _NULL_OBJECT  # what is on the clipboard, as an object of the compositor
        self._types: dict[int, set[str]] = {}  # of what was offered lately
        self._globals: dict[str, int] = {}
        self._registry = self._control = self._device = self._pending_callback = _NULL_OBJECT

        try:
            path = os.path.join(environment.get("XDG_RUNTIME_DIR", ""), environment.get("WAYLAND_DISPLAY", ""))
            if not os.path.isabs(path):
                raise OSError(None, "XDG_RUNTIME_DIR is not set")  # in this directory, any program may listen
            self._socket.connect(path)
            self._connect()
        except OSError as error:
            self.close()
            raise PlatformError(
                f"cannot access the Wayland clipboard: {(error.strerror or 'no response').lower()}"
            ) from None

    @property
    def is_serving(self) -> bool:
        return self._value is not None

    def put(self, value: Secret) -> None:
        self._source, self._value = self._allocate_id(), Secret(value.bytes)
        source = struct.pack("=I", self._source)
        try:
            self._request(self._control, 0, source)
            for kind in (*_TEXT, _HINT):
                self._request(self._source, 0, _encode_string(kind))
            self._request(self._device, 0, source)
            self._round_trip()
        except OSError as error:
            raise PlatformError(
                f"the Wayland compositor rejected the value: {error.strerror or 'no response'}"
            ) from None

    def wait(self, seconds: float) -> bool:
        """Wait for some seconds, serving the value to programs that paste it."""
        deadline = Deadline(seconds)
        try:
            while not deadline.passed:
                self._dispatch(deadline)
        except OSError:  # the session has ended
            self._forget()
            return False
        return True

    def holds(self, fingerprint: ValueFingerprint) -> bool:
        """Whether it is still ours, or a clipboard manager has taken it over."""
        if self.is_serving:
            return True
        kind = next((text_type for text_type in _TEXT if text_type in self._types.get(self._selection, ())), None)
        if kind is None:
            return False
        try:
            return fingerprint.matches(self._read(kind))
        except OSError:
            return False

    def empty(self) -> None:
        with suppress(OSError):
            self._request(self._device, 0, struct.pack("=I", _NULL_OBJECT))
            self._round_trip()
        self._forget()
        self.close()

    def close(self) -> None:
        self._socket.close()

    # --- objects ------------------------------------------------------------------------------

    def _connect(self) -> None:
        self._registry = self._allocate_id()
        self._request(_DISPLAY, 1, struct.pack("=I", self._registry))
        self._round_trip()
        control = next((name for name in _CONTROLS if name in self._globals), None)
        if control is None or "wl_seat" not in self._globals:
            raise OSError(None, "the compositor only allows access from applications with a window")
        seat, self._control, self._device = self._bind("wl_seat"), self._bind(control), self._allocate_id()
        self._request(self._control, 1, struct.pack("=II", self._device, seat))
        self._round_trip()

    def _bind(self, interface: str) -> int:
        object_id = self._allocate_id()
        name = struct.pack("=I", self._globals[interface])
        self._request(self._registry, 0, name + _encode_string(interface) + struct.pack("=II", 1, object_id))
        return object_id

    def _allocate_id(self) -> int:
        self._latest += 1
        return self._latest

    def _round_trip(self) -> None:
        """Wait until the compositor has done all that it was asked."""
        self._pending_callback = self._allocate_id()
        self._request(_DISPLAY, 0, struct.pack("=I", self._pending_callback))
        deadline = Deadline(_TIMEOUT)
        while self._pending_callback:
            if deadline.passed:
                raise OSError(None, "timed out waiting for the compositor")
            self._dispatch(deadline)

    # --- messages -----------------------------------------------------------------------------

    def _request(self, object_id: int, opcode: int, arguments: bytes, descriptor: int | None = None) -> None:
        message = struct.pack("=II", object_id, (8 + len(arguments)) << 16 | opcode) + arguments
        if descriptor is None:
            self._socket.sendall(message)
        else:
            socket.send_fds(self._socket, [message], [descriptor])

    def _dispatch(self, deadline: Deadline) -> None:
        """Handle the next events, if any arrive before the deadline."""
        if not select.select([self._socket], [], [], deadline.remaining())[0]:
            return
        data, descriptors, _, _ = socket.recv_fds(self._socket, 4096, 28)  # descriptors: libwayland's MAX_FDS_OUT
        if not data:
            raise OSError(None, "the compositor closed the connection")
        self._received += data
        self._descriptors += descriptors
        for sender, opcode, arguments in self._messages():
            self._handle_event(sender, opcode, arguments)

    def _messages(self) -> Iterator[tuple[int, int, bytes]]:
        while len(self._received) >= 8:
            sender, head = struct.unpack_from("=II", self._received)
            size = head >> 16
            if size < 8:
                raise OSError(None, "the compositor sent an invalid message")
            if len(self._received) < size:
                return
            arguments, self._received = self._received[8:size], self._received[size:]
            yield sender, head & 0xFFFF, arguments

    def _handle_event(self, sender: int, opcode: int, arguments: bytes) -> None:
        if sender == _DISPLAY and opcode == _DISPLAY_ERROR:
            raise OSError(None, "the compositor reported an error")

        first_argument = struct.unpack_from("=I", arguments)[0] if arguments else _NULL_OBJECT
        if sender == self._registry and opcode == _REGISTRY_GLOBAL:
            self._globals.setdefault(_decode_string(arguments[4:]), first_argument)
        elif sender == self._pending_callback:
            self._pending_callback = _NULL_OBJECT
        elif sender == self._device and opcode == _DEVICE_DATA_OFFER:  # the new offer's types follow
            self._types[first_argument] = set()
        elif sender == self._device and opcode == _DEVICE_SELECTION:
            self._select_offer(first_argument)
        elif sender in self._types:  # an offer names one of its types, such as text/plain
            self._types[sender].add(_decode_string(arguments))
        elif sender == self._source and self._source:
            if opcode == _SOURCE_SEND:  # a program pastes our value
                self._serve(_decode_string(arguments), self._descriptors.pop(0))
            else:  # another program has copied something
                self._forget()

    def _select_offer(self, selected: int) -> None:
        """Record which offer is on the clipboard now, and destroy all others."""
        for offer in self._types.keys() - {selected}:
            self._request(offer, _OFFER_DESTROY, b"")
        self._selection = selected
        self._types = {offer: types for offer, types in self._types.items() if offer == selected}

    # --- values -------------------------------------------------------------------------------

    def _serve(self, kind: str, descriptor: int) -> None:
        """Write what a program pastes into its pipe."""
        deadline = Deadline(_TIMEOUT)
        os.set_blocking(descriptor, False)
        try:
            if self._value is None:
                return
            with self._value.bytes as view, memoryview(_SECRET if kind == _HINT else view) as data:
                done = 0
                while done < len(data) and select.select([], [descriptor], [], deadline.remaining())[1]:
                    with data[done:] as left:
                        done += os.write(descriptor, left)
        except OSError:  # the pasting program has closed the pipe early
            pass
        finally:
            os.close(descriptor)

    def _read(self, kind: str) -> bytes:
        """The text that another program has copied."""
        read_end, write_end = os.pipe()
        try:
            try:
                self._request(self._selection, 0, _encode_string(kind), write_end)
            finally:
                os.close(write_end)
            deadline, text = Deadline(_TIMEOUT), b""
            while (
                len(text) < _MAX_READ_SIZE
                and wait_readable([read_end], deadline)
                and (chunk := os.read(read_end, 1 << 16))
            ):
                text += chunk
            return text
        finally:
            os.close(read_end)

    def _forget(self) -> None:
        if self._value is not None:
            self._value.wipe()
            self._value = None


def _encode_string(text: str) -> bytes:
    """A string of the protocol: its length, with a zero at the end, filled up to four bytes."""
    raw = text.encode() + b"\0"
    return struct.pack("=I", len(raw)) + raw + bytes(-len(raw) % 4)


def _decode_string(data: bytes) -> str:
    size = struct.unpack_from("=I", data)[0]
    return data[4 : 3 + size].decode()
