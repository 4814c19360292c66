"""Open KeePass databases in a separate process, because neither pykeepass nor a thread can be interrupted.

A database chooses the cost of its own key derivation, and may decompress to a thousand times its size. So the process
is killed at the deadline, and its memory is limited on Linux.
"""

import json
import os
import sys
from base64 import b64decode, b64encode
from collections.abc import Sequence
from typing import Final

from factorywager import errors
from factorywager.errors import CorruptError, DeadlineError, FactoryWagerError, TooLongError
from factorywager.flow import Deadline, Flow
from factorywager.formats.found import FoundValue, ValueOrigin
from factorywager.formats.password_managers import keepass
from factorywager.model import Secret
from factorywager.system.libc import disable_core_dumps
from factorywager.system.processes import IMPORT_PATH, Command, RunProcess, python_argv

_EXTRA_MEMORY: Final = 512 << 20  # bytes beside those that deriving the key takes; a file has 16 MiB at most
_MAX_OUTPUT_BYTES: Final = 64 << 20  # bytes of values
_CHILD_CODE: Final = (
    "import sys; sys.path.insert(0, sys.argv.pop()); import factorywager; del sys.path[0]; "
    "from factorywager.project.keepass_process import run_child; run_child()"
)


def read_keepass(raw: bytes, file: str, password: Secret, deadline: Deadline) -> Flow[Sequence[FoundValue]]:
    """The values of a KeePass database; see `keepass.unlock`.  The password is wiped.

    Raises:
        AuthenticationError, CorruptError, TooLongError, UnavailableError: see `keepass.unlock`.
        DeadlineError: it was not open in time.
    """
    with password.lease() as view:
        request = json.dumps({"file": file, "password": str(view, "utf-8"), "raw": b64encode(raw).decode()})
    environment = {name: os.environ[name] for name in ("PATH", "SYSTEMROOT") if name in os.environ}
    command = Command(python_argv("-c", _CHILD_CODE, IMPORT_PATH), environment)
    try:
        result = yield RunProcess(command, deadline, stdin_data=request.encode(), max_output=_MAX_OUTPUT_BYTES)
    except DeadlineError:
        raise deadline.error(f"could not open the KeePass database {file}") from None
    if result.status:
        raise TooLongError(f"cannot open the KeePass database {file}: it needs too much memory")
    return _parse_response(json.loads(result.output), file)


def _parse_response(response: object, file: str) -> Sequence[FoundValue]:
    match response:
        case {"found": list(rows)}:
            return [
                FoundValue(
                    key,
                    value,
                    remarks=tuple(remarks),
                    secret=secret,
                    origin=origin and ValueOrigin(*origin),
                    is_exported=is_exported,
                )
                for key, value, remarks, secret, origin, is_exported in rows
            ]
        case {"error": str(kind), "message": str(message), "hint": str() | None as hint}:
            raise getattr(errors, kind)(message, hint=hint)
    raise CorruptError(f"cannot read the KeePass database {file}")


def run_child() -> None:
    """Open the database on standard input, and print its values or the error; runs in the separate process."""
    disable_core_dumps()
    request = json.load(sys.stdin)
    response: dict[str, object]
    try:
        values = keepass.unlock(
            b64decode(request["raw"]), request["file"], request["password"], reserve_memory=_limit_memory
        )
        rows = [
            (value.key, value.value, value.remarks, value.secret, value.origin, value.is_exported) for value in values
        ]
        response = {"found": rows}
    except FactoryWagerError as error:
        response = {"error": type(error).__name__, "message": error.message, "hint": error.hint}
    sys.stdout.write(json.dumps(response))


def _limit_memory(kdf_memory: int) -> None:
    if sys.platform == "linux":
        import resource  # noqa: PLC0415 - not on Windows

        limit = kdf_memory + _EXTRA_MEMORY
        resource.setrlimit(resource.RLIMIT_DATA, (limit, limit))
