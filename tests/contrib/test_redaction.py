"""Whatever an object is, no text that a formatter could write of it has a value, and the object stays as it is."""

import copy
import json
import os
import pickle
import re
import sys
import traceback
from collections import Counter, OrderedDict, defaultdict, deque, namedtuple
from collections.abc import Callable
from dataclasses import asdict, dataclass, field
from decimal import Decimal
from enum import Enum
from pathlib import PurePosixPath
from threading import Barrier, Thread
from types import MappingProxyType
from typing import Any
from urllib.parse import urlsplit
from uuid import UUID

import httpx2
import pytest
from pydantic import BaseModel, SecretStr

from factorywager.contrib.redaction import Redactor
from factorywager.errors import ArgumentTypeError

from .logs import PIN, TOKEN, VALUES, masked

pytestmark = pytest.mark.external

ID = "7d444840-9dc0-11d1-b245-5ffdce74fad2"

Point = namedtuple("Point", "name at")


@dataclass(frozen=True, slots=True)
class Login:
    user: str
    password: str = field(repr=False)


class Settings(BaseModel):
    url: str
    port: int = PIN


class Key(Enum):
    TEST = TOKEN


class Client:
    """With a text of its own."""

    def __init__(self) -> None:
        self.headers = {"Authorization": f"Bearer {TOKEN}"}

    def __repr__(self) -> str:
        return f"<Client {TOKEN}>"


@pytest.fixture(scope="module")
def redactor() -> Redactor:
    return Redactor({**VALUES, "ID": ID})


OBJECTS: dict[str, Any] = {
    "str": TOKEN,
    "bytes": TOKEN.encode(),
    "bytearray": bytearray(TOKEN.encode()),
    "int": PIN,
    "float": float(f"0.{PIN}"),
    "Decimal": Decimal(PIN),
    "UUID": UUID(ID),
    "Path": PurePosixPath("/srv") / TOKEN,
    "dict": {"a": [TOKEN], TOKEN: 1},
    "OrderedDict": OrderedDict(a=TOKEN),
    "defaultdict": defaultdict(list, a=[TOKEN]),
    "Counter": Counter([TOKEN]),
    "proxy": MappingProxyType({"a": TOKEN}),
    "deque": deque([TOKEN], 3),
    "tuple": (1, (TOKEN,)),
    "namedtuple": Point("here", TOKEN),
    "set": {TOKEN},
    "frozenset": frozenset({TOKEN}),
    "SplitResult": urlsplit(f"https://example.com/?key={TOKEN}"),
    "httpx.URL": httpx2.URL(f"https://example.com/?key={TOKEN}"),
    "httpx.Headers": httpx2.Headers({"x-key": TOKEN}),
    "pydantic": Settings(url=f"https://u:{TOKEN}@example.com"),
    "exception": OSError(2, "no such file", TOKEN),
    "group": ExceptionGroup("both", [ValueError(TOKEN), KeyError(TOKEN)]),
    "object": Client(),
}


@pytest.mark.parametrize("value", OBJECTS.values(), ids=OBJECTS)
def test_str_repr_and_format_of_a_redacted_object_are_masked(redactor: Redactor, value: Any) -> None:
    before = copy.deepcopy(value) if not isinstance(value, MappingProxyType | Client) else None
    clean = redactor.within(value)
    texts = {write: (write(value), write(clean)) for write in (str, repr, "{}".format)}
    for plain, shown in texts.values():
        assert shown == masked(plain).replace(ID, "[masked:ID]")
    assert any("[masked:" in shown for _, shown in texts.values())
    if before is not None:
        assert repr(value) == repr(before)
    pickle.loads(pickle.dumps(clean))  # a QueueHandler may send it to another process


def test_redactor_masks_fields_that_str_and_repr_do_not_show(redactor: Redactor) -> None:
    login = Login("alice", TOKEN)
    assert asdict(redactor.within(login)) == {"user": "alice", "password": "[masked:API_TOKEN]"}
    assert login.password == TOKEN
    assert redactor.within(Key.TEST) != Key.TEST
    headers = redactor.within(httpx2.Headers({"authorization": TOKEN}))  # its text has stars
    assert dict(headers) == {"authorization": "[masked:API_TOKEN]"}


def test_redacted_object_forwards_attributes_and_methods(redactor: Redactor) -> None:
    clean = redactor.within(Client())
    assert clean.headers == {"Authorization": "Bearer [masked:API_TOKEN]"}
    url = redactor.within(httpx2.URL(f"https://example.com/?key={TOKEN}"))
    assert url.host == "example.com"
    assert url.copy_with(path="/a").path == "/a"


def test_redacted_number_still_accepts_numeric_formats(redactor: Redactor) -> None:
    clean = redactor.within(PIN)
    assert ("%d".__mod__(clean), f"{clean:.2f}", json.dumps(clean)) == ("0", "[masked:PIN]", '"[masked:PIN]"')


@pytest.mark.parametrize(
    "value",
    [None, True, 3, 2.5, "a text", b"bytes", ("a", 1), {"a": [1, {2}]}, Login("a", "b"), ValueError("a"), iter("ab")],
)
def test_redactor_returns_the_same_object_if_it_contains_no_secret(redactor: Redactor, value: Any) -> None:
    assert redactor.within(value) is value


@pytest.mark.parametrize("value", [None, SecretStr("made-up"), 12345678])
def test_redactor_rejects_a_non_string_value_and_names_its_key(value: Any) -> None:
    with pytest.raises(ArgumentTypeError, match=f"the value of 'API_TOKEN' .* not {type(value).__name__}"):
        Redactor({"API_TOKEN": value})


def test_dict_keys_with_the_same_mask_stay_distinct(redactor: Redactor) -> None:
    assert redactor.within({TOKEN: 1, TOKEN.encode().hex(): 2, "a": 3}) == {
        "[masked:API_TOKEN]": 1,
        "[masked:API_TOKEN]'": 2,
        "a": 3,
    }


def test_redaction_preserves_cycles_and_does_not_consume_generators(redactor: Redactor) -> None:
    cycle: dict[str, Any] = {"token": TOKEN}
    cycle["again"] = [cycle]
    clean = redactor.within(cycle)
    assert clean["token"] == "[masked:API_TOKEN]"
    assert clean["again"][0] is clean
    error = ValueError(TOKEN)
    error.args = (TOKEN, error)
    error.__context__ = error
    assert TOKEN not in repr(redactor.within(error))
    generator = (each for each in [TOKEN])
    redactor.within([generator, TOKEN])
    assert list(generator) == [TOKEN]


class Hostile:
    """Fails wherever it can."""

    def __str__(self) -> str:
        raise RuntimeError

    __repr__ = __hash__ = __str__  # type: ignore[assignment]


class HostileDict(dict[str, str]):
    """The same, as a structure."""

    def items(self) -> Any:
        raise RuntimeError

    __iter__ = __len__ = __repr__ = items


def test_objects_that_raise_become_an_unprintable_placeholder(redactor: Redactor) -> None:
    assert str(redactor.within(Hostile())) == "<unprintable Hostile object>"
    assert str(redactor.within([Hostile(), TOKEN])) == "[<unprintable Hostile object>, '[masked:API_TOKEN]']"
    assert str(redactor.within(HostileDict(a=TOKEN))) == "<unprintable HostileDict object>"


def test_large_and_deeply_nested_structures_are_masked(redactor: Redactor) -> None:
    assert TOKEN not in str(redactor.within([*range(200_000), TOKEN]))
    deep: list[Any] = [TOKEN]
    for _ in range(300):
        deep = [deep]
    assert TOKEN not in str(redactor.within(deep))
    for _ in range(100_000):
        deep = [deep]
    assert TOKEN not in str(redactor.within(deep))
    while deep:  # or Python ends it by recursion
        deep = deep[0] if isinstance(deep[0], list) else []


def test_redacting_os_environ_does_not_modify_the_real_environment(
    redactor: Redactor, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("TOKEN", TOKEN)
    assert TOKEN not in str(redactor.within(os.environ))
    assert os.environ["TOKEN"] == TOKEN


class Refused(Exception):
    """Its constructor and its text are not those of `Exception`."""

    def __init__(self, status: int, *, why: str) -> None:
        super().__init__(status)
        self.why = why

    def __str__(self) -> str:
        return f"{self.args[0]}: {self.why}"


def _recurse(count: int) -> int:
    return _recurse(count + 1)


def _raise(error: BaseException) -> None:
    raise error


ERRORS: dict[str, Callable[[], Any]] = {
    "own class": lambda: _raise(Refused(403, why=TOKEN)),
    "attribute": lambda: TOKEN.lowre(),  # type: ignore[attr-defined]
    "syntax": lambda: eval(f"1 1 '{TOKEN}'"),
    "system": lambda: os.stat(f"/nonexistent/{TOKEN}"),
    "bytes": lambda: TOKEN.encode().decode("utf-16-le").encode("ascii"),
    "written in C": lambda: Settings(url=TOKEN, port=TOKEN),
    "recursion": lambda: _recurse(0),
    "group": lambda: _raise(ExceptionGroup(TOKEN, [Refused(1, why=TOKEN), ExceptionGroup("in it", [KeyError(TOKEN)])])),
    "string": lambda: exec("def f():\n  1 / 0\nf()"),
}


@pytest.mark.parametrize("fail", ERRORS.values(), ids=ERRORS)
def test_redacted_traceback_differs_only_in_masked_values(redactor: Redactor, fail: Callable[[], Any]) -> None:
    try:
        fail()
    except Exception:
        info = sys.exc_info()
    plain = "".join(traceback.format_exception(*info))
    clean = redactor.within(info)
    assert "".join(traceback.format_exception(*clean)) == masked(plain)
    assert "".join(traceback.format_exception(clean[1])) == masked(plain)
    assert isinstance(clean[1], Exception)
    assert clean[0].__qualname__ == info[0].__qualname__  # type: ignore[union-attr]


def test_secret_in_a_source_line_is_masked_only_in_the_redacted_traceback(redactor: Redactor, tmp_path: Any) -> None:
    """Only in this traceback: the file's lines stay as they are for everybody else."""
    source = tmp_path / "program.py"
    source.write_text(f"def f():\n    raise ValueError('''{TOKEN}''')\n")
    names: dict[str, Any] = {}
    exec(compile(source.read_text(), source, "exec"), names)
    try:
        names["f"]()
    except ValueError:
        info = sys.exc_info()
    plain = "".join(traceback.format_exception(*info))
    assert f"raise ValueError('''{TOKEN}''')" in plain
    assert "".join(traceback.format_exception(*redactor.within(info))) == masked(plain)
    assert "".join(traceback.format_exception(*info)) == plain


def test_redacted_traceback_masks_frame_locals_lazily_on_access(redactor: Redactor) -> None:
    asked = []

    class Query:
        def __repr__(self) -> str:
            asked.append(self)
            return f"<Query {TOKEN}>"

    def fail(query: Query) -> None:
        raise ValueError

    try:
        fail(Query())
    except ValueError:
        clean = redactor.within(sys.exc_info())
    assert not asked
    variables = clean[2].tb_next.tb_frame.f_locals
    assert repr(variables["query"]) == "<Query [masked:API_TOKEN]>"
    assert list(variables) == ["query"]
    assert clean[2].tb_next.tb_frame.f_back is None


class Frame:
    """What billiard makes of a frame, to send it to another process; Celery logs it."""

    f_globals = property(lambda self: {"__name__": ""})
    co_filename, co_name = "...", "[rest of traceback truncated]"
    tb_lineno, tb_lasti, tb_next = -1, 0, None

    def co_positions(self) -> Any:
        return iter(())

    f_code = tb_frame = property(lambda self: self)


def test_non_native_traceback_frames_are_truncated(redactor: Redactor) -> None:
    _, _, frames = redactor.within((ValueError, ValueError(TOKEN), Frame()))
    assert traceback.extract_tb(frames)[0].name == "[rest of traceback truncated]"


COLOURED = {
    "colour": f"\x1b[1;33m{TOKEN[:9]}\x1b[0m{TOKEN[9:]}",
    "colours": f"{TOKEN[:3]}\x1b[38;2;255;100;0m{TOKEN[3:12]}\x1b[m\x1b[4:3m{TOKEN[12:]}",
    "link": f"\x1b]8;;https://example.com\x1b\\{TOKEN[:5]}\x1b]8;;\x1b\\{TOKEN[5:]}",
}
WRITERS: dict[str, Callable[[str], str]] = {
    "terminal": str,
    "Python": repr,
    "JSON": json.dumps,
    "shell": lambda text: text.replace("\x1b", "\\e"),
    "cat -v": lambda text: text.replace("\x1b", "^["),
}


@pytest.mark.parametrize("write", WRITERS.values(), ids=WRITERS)
@pytest.mark.parametrize("coloured", COLOURED.values(), ids=COLOURED)
def test_secret_split_by_colour_codes_is_masked(redactor: Redactor, write: Callable[[str], str], coloured: str) -> None:
    text = redactor.text(f"sent {write(coloured)} to alice")
    assert "[masked:API_TOKEN]" in text
    assert TOKEN[3:9] not in text
    assert text.startswith("sent ")
    assert text.endswith(" to alice")


def test_redactor_masks_correctly_when_used_by_concurrent_threads(redactor: Redactor) -> None:
    barrier, wrong = Barrier(8), []

    def work(number: int) -> None:
        barrier.wait()
        for count in range(300):
            text = f"{number} {count} " * (count % 7)
            if redactor.text(f"{text}{TOKEN}.{text}") != f"{text}[masked:API_TOKEN].{text}":
                wrong.append(text)

    threads = [Thread(target=work, args=(number,)) for number in range(8)]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join()
    assert not wrong


@pytest.mark.parametrize("value", ["abc-4711-xyz", "pw.1.True.22", "4711"])
def test_secret_highlighted_by_rich_is_masked(value: str) -> None:
    from rich.console import Console

    console = Console(force_terminal=True, color_system="standard", width=200)
    with console.capture() as captured:
        console.print(f"login {value} failed after 3 tries")
    assert "\x1b[1;36m3\x1b[0m" in captured.get()
    text = Redactor({"KEY": value}).text(captured.get())
    assert re.sub("\x1b\\[[0-9;]*m", "", text) == "login [masked:KEY] failed after 3 tries\n"
    assert "\x1b[1;36m3\x1b[0m" in text
