"""`ForwardedStore`: reads the secrets that another machine serves on a Unix socket, and keeps none of them."""

import os
import stat
import sys
from base64 import b64decode
from collections.abc import Callable, Mapping, Sequence
from datetime import datetime
from typing import Any, Final, NoReturn

from factorywager.errors import AccessDeniedError, CorruptError, TooLongError, UnavailableError
from factorywager.flow import Deadline, Flow, Work
from factorywager.model import Info, Ref, Secret
from factorywager.model.partial_values import PartialValues
from factorywager.model.ref import is_reserved
from factorywager.model.settings import FORWARDED_STORE, SOCKET
from factorywager.stores.store import Options, Terms
from factorywager.system.sockets import dial_unix

from .protocol import MAX_REQUEST, MAX_RESPONSE, VersionError, decode_message, encode_message

_NO_RESPONSE_MESSAGE: Final = "the machine that forwards the secrets did not respond"
_RECONNECT_HINT: Final = (
    "run `fw project ssh` or `fw project forward` again, "
    f"and in tmux or screen, copy the new {SOCKET.variable} into this shell; "
    "to use this machine's own store, unset it"
)


class ForwardedStore:
    """The secrets that `fw project ssh` or `forward` serves. Every operation is one request on a new connection."""

    name = FORWARDED_STORE

    def __init__(self, path: str | None) -> None:
        self._path = path

    def get(self, ref: Ref, terms: Terms) -> Flow[Secret | None]:
        return (yield from self.get_many(ref.service, [ref.name], terms)).get(ref.name)

    def get_many(self, service: str, names: Sequence[str] | None, terms: Terms) -> Flow[dict[str, Secret]]:
        if is_reserved(service):  # never forwarded; see `own_store`
            return {}
        request = {"op": "get", "service": service, "names": None if names is None else [*names]}
        return (yield from self._request(request, _parse_values, terms))

    def set(self, ref: Ref, value: Secret, terms: Terms, options: Options) -> Flow[None]:
        reject_write()

    def delete(self, ref: Ref, terms: Terms) -> Flow[bool]:
        reject_write()

    def close(self) -> None:
        pass

    def _request[T](self, request: Mapping[str, object], parse: Callable[[dict[str, Any]], T], terms: Terms) -> Flow[T]:
        line = yield Work(
            lambda: self._exchange(encode_message(request), terms.deadline), terms.deadline, _NO_RESPONSE_MESSAGE
        )

        try:
            response = decode_message(line)
            if "error" in response:
                raise AccessDeniedError(f"the machine that forwards the secrets says: {response['error']!s:.300}")
            return parse(response)
        except VersionError:
            raise UnavailableError.for_now(
                "the machine that forwards the secrets uses another version of the forwarding protocol",
                hint="install the same version of FactoryWager on both sides",
            ) from None
        except ValueError, KeyError, TypeError, AttributeError:
            raise CorruptError(f"invalid response from the socket in {SOCKET.variable}", hint=_RECONNECT_HINT) from None

    def _exchange(self, request: bytes, deadline: Deadline) -> bytes:
        if len(request) > MAX_REQUEST:
            raise TooLongError(f"the request exceeds {MAX_REQUEST:,} bytes", hint="read fewer secrets at once")

        try:
            with dial_unix(self._check_path(), deadline) as connection, connection.makefile("rb") as reader:
                connection.sendall(request)
                line = reader.readline(MAX_RESPONSE)
        except TimeoutError:
            raise deadline.error(_NO_RESPONSE_MESSAGE, hint="check whether the connection is still up") from None
        except PermissionError:
            raise AccessDeniedError(
                f"no permission to use {self._path}", hint="run this command as the user who owns that socket"
            ) from None
        except FileNotFoundError, ConnectionError:
            line = b""
        except OSError as error:
            raise UnavailableError.for_now(
                f"cannot connect to {self._path}: {error.strerror}", hint=_RECONNECT_HINT
            ) from None

        if len(line) == MAX_RESPONSE:
            raise TooLongError(f"the response exceeds {MAX_RESPONSE:,} bytes", hint="read fewer secrets at once")
        if not line.endswith(b"\n"):
            raise UnavailableError.for_now(
                f"the connection that forwarded the secrets has ended (socket: {self._path})", hint=_RECONNECT_HINT
            )
        return line

    def _check_path(self) -> str:
        """Return the socket's path. Once a socket in /tmp is gone, any user could create another with its name."""
        if self._path is None:
            raise UnavailableError(
                f"no secrets are forwarded to this machine: {SOCKET.variable} is not set",
                hint="connect with `fw project ssh`, or mount the directory of `fw project forward`",
            )
        if sys.platform == "win32":
            raise UnavailableError("forwarding needs Unix sockets, which Python lacks on Windows", hint="use WSL")
        path = os.path.abspath(self._path)
        is_public = os.stat(os.path.dirname(path)).st_mode & stat.S_IWOTH
        if is_public and os.lstat(path).st_uid not in (0, os.geteuid()):
            raise AccessDeniedError(f"{path} belongs to another user", hint=_RECONNECT_HINT)
        return self._path

    def list(self, service: str | None, terms: Terms) -> Flow[list[Info]]:
        return self._request({"op": "list", "service": service}, _parse_entries, terms)


def reject_write() -> NoReturn:
    raise AccessDeniedError(
        "forwarded secrets are read-only",
        hint=f"make the change on the machine that forwards them; to use this machine's store, unset {SOCKET.variable}",
    )


def _parse_values(response: dict[str, Any]) -> dict[str, Secret]:
    values: PartialValues[Secret] = PartialValues()
    for name, entry in response["values"].items():
        values[name] = Secret(b64decode(entry["value"], validate=True))
        values[name].expires = _parse_time(entry["expires"])
    for name in (*response["refused"], *response.get("held_back", ())):
        values.unreadable[name] = AccessDeniedError(
            "this secret was not forwarded",
            hint="check the profile and the variables that you gave `fw project ssh` or `fw project forward`, or add "
            "the secret there",
        )
    return values


def _parse_entries(response: dict[str, Any]) -> list[Info]:
    return [
        Info(str(entry["service"]), str(entry["name"]), FORWARDED_STORE, expires=_parse_time(entry["expires"]))
        for entry in response["entries"]
    ]


def _parse_time(text: str | None) -> datetime | None:
    return None if text is None else datetime.fromisoformat(text).astimezone()
