"""`Secret`: shown by nothing but ``reveal`` and ``lease``, gone when wiped, useless in a forked child."""

import copy
import dataclasses
import io
import json
import logging
import os
import pickle
import sys
import traceback

import pydantic
import pytest

from factorywager import Secret
from factorywager.errors import ArgumentTypeError, ArgumentValueError, CorruptError, SecretReleasedError
from factorywager.model.locked import LockedBuffer

pytestmark = pytest.mark.external

VALUE = "hunter2-but-longer"


class Model(pydantic.BaseModel):
    token: Secret


@dataclasses.dataclass
class Record:
    token: Secret


def _logged(secret: Secret) -> str:
    stream = io.StringIO()
    logger = logging.Logger("test")
    logger.addHandler(logging.StreamHandler(stream))
    logger.warning("token %s %r", secret, secret)
    return stream.getvalue()


def _traceback_with_locals(secret: Secret) -> str:
    def fail(token: Secret) -> None:
        view = token.bytes
        raise RuntimeError(f"failed with {token}", len(view))

    try:
        fail(secret)
    except RuntimeError as error:
        return "".join(traceback.TracebackException.from_exception(error, capture_locals=True).format())
    raise AssertionError("unreachable")


@pytest.mark.parametrize(
    "show",
    [
        repr,
        str,
        lambda secret: f"{secret} {secret!r} {secret!s} {secret:>40}",
        lambda secret: "%s %r" % (secret, secret),  # noqa: UP031
        lambda secret: "{0} {0!r}".format(secret),  # noqa: UP032
        lambda secret: json.dumps({"token": secret}, default=str),
        lambda secret: repr({"token": secret}),
        lambda secret: repr(dataclasses.asdict(Record(secret))),
        lambda secret: repr(Record(secret)),
        lambda secret: str(Model(token=secret).model_dump()),
        lambda secret: Model(token=secret).model_dump_json(),
        lambda secret: repr(Model(token=secret)),
        lambda secret: repr(Model.model_validate({"token": VALUE})),
        _logged,
        _traceback_with_locals,
    ],
)
def test_formatting_never_shows_the_value(show) -> None:
    shown = show(Secret(VALUE))
    assert VALUE not in shown
    assert "*****" in shown


def test_pydantic_secret_field_accepts_str_and_secret_and_rejects_a_number() -> None:
    assert Model.model_validate({"token": VALUE}).token.reveal() == VALUE
    secret = Secret(VALUE)
    assert Model(token=secret).token is secret
    with pytest.raises(pydantic.ValidationError) as caught:
        Model.model_validate({"token": 5})
    assert VALUE not in str(caught.value)


def test_pickling_is_refused() -> None:
    for protocol in range(pickle.HIGHEST_PROTOCOL + 1):
        with pytest.raises(TypeError, match="cannot pickle"):
            pickle.dumps(Secret(VALUE), protocol)


def test_json_dumps_of_a_secret_raises_type_error_without_showing_the_value() -> None:
    with pytest.raises(TypeError) as caught:
        json.dumps({"token": Secret(VALUE)})
    assert VALUE not in str(caught.value)


def test_copy_and_deepcopy_return_the_same_secret_object() -> None:
    secret = Secret(VALUE)
    assert copy.copy(secret) is secret
    assert copy.deepcopy([secret])[0] is secret


def test_equality_compares_values_and_only_with_secrets() -> None:
    assert Secret(VALUE) == Secret(VALUE.encode())
    assert Secret(VALUE) != Secret(VALUE + "x")
    assert Secret(VALUE) != VALUE
    assert Secret("") == Secret(b"")
    assert hash(Secret(VALUE)) == hash(Secret(VALUE.encode())) != hash(Secret(VALUE + "x"))


@pytest.mark.parametrize("value", ["", "a", "用户", VALUE * 1000])
@pytest.mark.parametrize("form", [str, str.encode, lambda text: bytearray(text.encode())])
def test_reveal_returns_the_original_value(value: str, form) -> None:
    secret = Secret(form(value))
    assert secret.reveal() == value
    assert secret.empty is (value == "")


def test_lease_yields_a_read_only_view_and_wipes_the_secret_on_exit() -> None:
    secret = Secret(VALUE)
    with secret.lease() as view:
        assert bytes(view) == VALUE.encode()
        assert view.readonly
    with pytest.raises(SecretReleasedError):
        secret.reveal()
    with pytest.raises(SecretReleasedError), secret.lease():
        pass


def test_after_wipe_every_use_is_an_error() -> None:
    secret = Secret(VALUE)
    secret.wipe()
    secret.wipe()
    for use in (secret.reveal, lambda: secret.bytes, lambda: secret.empty, lambda: secret == Secret(VALUE)):
        with pytest.raises(SecretReleasedError):
            use()
    assert VALUE not in repr(secret)


def test_invalid_utf8_cannot_be_revealed_but_can_be_leased() -> None:
    secret = Secret(b"\xff\xfe")
    with pytest.raises(CorruptError) as caught:
        secret.reveal()
    assert caught.value.__context__ is None  # a UnicodeDecodeError has all bytes
    with secret.lease() as view:
        assert bytes(view) == b"\xff\xfe"


def test_secret_rejects_a_lone_surrogate_without_showing_the_value_in_the_traceback() -> None:
    with pytest.raises(ArgumentValueError) as caught:
        Secret(VALUE + "\ud800")
    shown = "".join(traceback.format_exception(caught.value))
    assert VALUE not in shown
    assert caught.value.__context__ is None  # a UnicodeEncodeError has the whole text


@pytest.mark.parametrize("value", [None, 5, ["a"], object()])
def test_secret_constructor_rejects_none_numbers_and_other_non_text_types(value: object) -> None:
    with pytest.raises(ArgumentTypeError):
        Secret(value)


# --- the memory below ---------------------------------------------------------------------------------


def _flags_of(buffer: LockedBuffer) -> set[str]:
    """VmFlags of the mapping that holds the buffer (proc(5), smaps)."""
    import ctypes

    first = ctypes.c_char.from_buffer(buffer.view)
    address = ctypes.addressof(first)
    del first
    inside = False
    with open("/proc/self/smaps") as smaps:
        for line in smaps:
            head = line.split(" ", 1)[0]
            if "-" in head and not line.startswith("VmFlags"):
                start, end = (int(part, 16) for part in head.split("-"))
                inside = start <= address < end
            elif inside and line.startswith("VmFlags:"):
                return set(line.split()[1:])
    raise AssertionError("the buffer is in no mapping")


@pytest.mark.skipif(sys.platform != "linux", reason="only Linux has these flags, and /proc")
def test_locked_buffer_pages_are_locked_excluded_from_dumps_and_wiped_on_fork() -> None:
    buffer = LockedBuffer(100)
    flags = _flags_of(buffer)
    assert buffer.locked
    assert {"lo", "dd", "wf"} <= flags  # locked, do not dump, wipe on fork


def test_the_view_is_zero_after_wipe_even_where_a_slice_was_kept() -> None:
    buffer = LockedBuffer(8)
    buffer.view[:] = b"12345678"
    kept = buffer.view[2:4]
    buffer.wipe()
    assert bytes(kept) == b"\0\0"


def test_shrink_zeroes_what_it_cuts_off() -> None:
    buffer = LockedBuffer(8)
    whole = buffer.view[:]
    buffer.view[:] = b"12345678"
    buffer.shrink(3)
    assert bytes(buffer.view) == b"123"
    assert bytes(whole) == b"123\0\0\0\0\0"


def test_reveal_in_a_forked_child_raises_secret_released_error() -> None:
    secret = Secret(VALUE)
    reading, writing = os.pipe()
    child = os.fork()
    if child == 0:
        try:
            secret.reveal()
            answer = b"revealed"
        except SecretReleasedError:
            answer = b"released"
        except BaseException as error:
            answer = repr(error).encode()
        os.write(writing, answer)
        os._exit(0)
    os.close(writing)
    assert os.read(reading, 100) == b"released"
    os.close(reading)
    os.waitpid(child, 0)
    assert secret.reveal() == VALUE


def test_locked_buffer_works_if_rlimit_memlock_is_zero() -> None:
    """In a child whose RLIMIT_MEMLOCK is zero and who may not exceed it."""
    import subprocess
    import sys

    code = (
        "import os, resource\n"
        "resource.setrlimit(resource.RLIMIT_MEMLOCK, (0, 0))\n"
        "if os.getuid() == 0: os.setuid(65534)\n"  # CAP_IPC_LOCK exempts root
        "from factorywager.model.locked import LockedBuffer\n"
        "b = LockedBuffer(4); b.view[:] = b'abcd'\n"
        "print(b.locked, bytes(b.view)); b.wipe()\n"
    )
    preload = (
        "import factorywager.model.locked, ctypes, resource\n"  # before the user changes: it may read nothing after
    )
    done = subprocess.run(
        [sys.executable, "-c", preload + code], capture_output=True, text=True, timeout=30, check=False
    )
    assert done.stdout == "False b'abcd'\n", done.stderr


def test_a_buffer_is_neither_pickled_nor_copied() -> None:
    buffer = LockedBuffer(4)
    for attempt in (pickle.dumps, copy.copy, copy.deepcopy):
        with pytest.raises(TypeError):
            attempt(buffer)


def test_narrow_zeroes_the_bytes_outside_the_range() -> None:
    buffer = LockedBuffer(8)
    whole = buffer.view[:]
    buffer.view[:] = b"12345678"
    buffer.narrow(2, 5)
    assert bytes(buffer.view) == b"345"
    assert bytes(whole) == bytes(2) + b"345" + bytes(3)


def test_lease_is_zeroed_on_exit_even_if_its_buffer_is_still_exported() -> None:
    secret = Secret("made-up-needle")
    with secret.lease() as view:
        used = pickle.PickleBuffer(view)  # as ctypes and numpy do, it keeps the view from being released
    assert bytes(used) == bytes(len("made-up-needle"))
    with pytest.raises(SecretReleasedError):
        secret.reveal()
