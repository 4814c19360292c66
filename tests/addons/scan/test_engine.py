"""A searcher that compiles only the patterns that the data may contain finds the same as one that compiles all."""

import random
import re
import secrets
import string
from collections.abc import Callable, Iterator
from typing import Any

import pytest

from factorywager.addons.scan import searcher
from factorywager.addons.scan.searcher import Searcher
from factorywager.addons.scan.stored_values import StoredValue
from factorywager.matching.anchors import iter_anchor_prefixes, iter_anchors
from factorywager.matching.forms import iter_forms
from factorywager.model import Ref, Secret

pytestmark = pytest.mark.external

_VALUES = [
    "made-up_0123456789ABCdef",
    "six$ch",
    "p@ss~w*rd <&>'\"\\",
    "first line\nsecond line of it\n",
    "MiXeD/Case+and=more%here",
    "ünïcödé pässwörd",
    "AAAAAAAAAAAAAAAAAAAAAAAA",
]

_ALPHABETS = [
    string.ascii_letters.encode(),
    string.printable.encode(),
    string.punctuation.encode() + b"aZ9\n",
    bytes(range(1, 256)),
    b"a$b ",
]


@pytest.fixture
def make() -> Iterator[Callable[[], Searcher]]:
    made: list[Searcher] = []

    def new() -> Searcher:
        made.append(Searcher([StoredValue((Ref("s", str(at)),), Secret(value)) for at, value in enumerate(_VALUES)]))
        return made[-1]

    yield new
    for each in made:
        each.wipe()


def _data() -> Iterator[bytes]:
    for value in _VALUES:
        for form in iter_forms(value.encode()):
            for written in (form.text, form.text.upper(), form.text.lower()):
                yield b"before " + written + b" behind"
    yield b""
    yield b"ab"
    yield secrets.token_bytes(2000)


@pytest.mark.long
def test_lazily_compiled_searcher_finds_the_same_as_the_full_one(
    make: Callable[[], Searcher], monkeypatch: pytest.MonkeyPatch
) -> None:
    whole = make()
    monkeypatch.setattr(searcher, "_EAGER_COMPILE_LIMIT", 0)
    monkeypatch.setattr(searcher, "_FILTER_BYTES_PER_VALUE", 1 << 30)
    monkeypatch.setattr(searcher, "_MAX_FILTER_BYTES", 1 << 30)
    sparing = make()
    found = 0
    for data in random.sample(list(_data()), 250):  # others in each run
        assert sparing.search(data) == whole.search(data)
        found += bool(whole.search(data))
    assert found > 100
    assert not sparing._whole


@pytest.mark.parametrize("seed", range(20))
def test_every_anchor_contains_one_of_the_prefilter_prefixes(seed: int) -> None:
    """Data with an encoded form contains one of its prefixes; otherwise the prefilter would hide its anchors."""
    chance = random.Random(seed)
    for _ in range(100):
        value = bytes(chance.choices(_ALPHABETS[seed % len(_ALPHABETS)], k=chance.randrange(6, 60)))
        if len(value.strip()) < 6:
            continue
        for form in iter_forms(value):
            found = list(iter_anchor_prefixes(form))
            assert found
            for piece, _, _ in iter_anchors(form):
                if piece.text:
                    assert any(head in piece.text.lower() for head in found)
                else:
                    digits = b"".join(bytes.fromhex(each) for each in re.findall(r"\\x([0-9a-f]{2})", piece.expression))
                    assert found == [b""] or found[0] in digits.lower()


def test_searcher_compiles_few_patterns_for_little_data_and_all_for_much(
    make: Callable[[], Searcher], monkeypatch: pytest.MonkeyPatch
) -> None:
    sizes: list[int] = []
    original = searcher.compile_patterns

    def counted(expressions: Any, in_either_case: Any = None) -> Any:
        if len(expressions) > 1:  # the ends of lines are searched for on their own
            sizes.append(len(expressions))
        return original(expressions, in_either_case)

    monkeypatch.setattr(searcher, "compile_patterns", counted)
    whole = make()
    (everything,) = sizes
    monkeypatch.setattr(searcher, "_EAGER_COMPILE_LIMIT", 0)
    monkeypatch.setattr(searcher, "_FILTER_BYTES_PER_VALUE", 150)
    sparing = make()
    text = b"x" * 400 + _VALUES[0].encode()
    assert sparing.search(text) == whole.search(text)
    assert sizes[-1] < everything / 2
    for _ in range(3):
        assert sparing.search(text) == whole.search(text)
    assert sizes[-1] == everything
    assert sizes.count(everything) == 2
