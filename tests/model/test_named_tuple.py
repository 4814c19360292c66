"""`model.named_tuple.NamedTuple` behaves like `typing.NamedTuple`, which every test here asks as well."""

import copy
import inspect
import pickle
from collections.abc import Callable
from typing import Any
from typing import NamedTuple as Standard

import pytest

from factorywager.model.named_tuple import NamedTuple


class Ours(NamedTuple):
    """A point with a label."""

    x: int
    y: int = 2
    label: str | None = None

    @property
    def sum(self) -> int:
        return self.x + self.y


class Theirs(Standard):
    """A point with a label."""

    x: int
    y: int = 2
    label: str | None = None

    @property
    def sum(self) -> int:
        return self.x + self.y


class Narrower(Ours):
    """A subclass."""

    __slots__ = ()


def _agree(act: Callable[[Any], Any]) -> None:
    """Compare what both classes do, apart from their names and the wording of errors."""

    def outcome(kind: Any) -> str:
        try:
            return repr(act(kind))
        except (TypeError, AttributeError) as error:
            return type(error).__name__

    assert outcome(Ours).replace("Ours", "_") == outcome(Theirs).replace("Theirs", "_")


@pytest.mark.parametrize(
    "act",
    [
        lambda kind: kind(1),
        lambda kind: kind(1, 3, "here"),
        lambda kind: kind(y=3, x=1),
        lambda kind: kind(),
        lambda kind: kind(1, 2, "here", 4),
        lambda kind: kind(1, z=3),
        lambda kind: kind(1, x=3),
        lambda kind: (kind(1).x, kind(1).y, kind(1).label, kind(1).sum),
        lambda kind: kind(1) == (1, 2, None) and hash(kind(1)) == hash((1, 2, None)),
        lambda kind: kind(1)._replace(label="there"),
        lambda kind: type(kind(1)._replace(x=2)) is kind,
        lambda kind: kind(1)._asdict(),
        lambda kind: kind._make([1, 2, "here"]),
        lambda kind: kind._make([1]),
        lambda kind: (kind._fields, kind._field_defaults, kind.__match_args__, kind.__doc__),
        lambda kind: (kind.__module__, kind.__qualname__, kind.__annotations__.keys()),
        lambda kind: pickle.loads(pickle.dumps(kind(1))),
        lambda kind: (copy.copy(kind(1)), copy.deepcopy(kind(1, 2, "here"))),
        lambda kind: setattr(kind(1), "x", 2),
        lambda kind: hasattr(kind(1), "__dict__"),
        lambda kind: [*kind(1)],
        lambda kind: inspect.signature(kind).parameters.keys(),
    ],
)
def test_named_tuple_behaves_like_typing_namedtuple(act: Callable[[Any], Any]) -> None:
    _agree(act)


class Long(NamedTuple):
    """Has twelve fields."""

    a: int
    b: int
    c: int
    d: int
    e: int
    f: int
    g: int
    h: int
    i: int
    j: int
    k: int
    l: int = 12  # noqa: E741


def test_named_tuple_supports_twelve_fields() -> None:
    assert Long(*range(11)) == (*range(11), 12)
    assert Long(*range(10), l=1, k=2) == (*range(10), 2, 1)
    assert list(inspect.signature(Long).parameters) == list("abcdefghijkl")


def test_replace_rejects_an_unknown_field() -> None:
    with pytest.raises(TypeError, match="z"):
        Ours(1)._replace(z=3)  # type: ignore[call-arg]


def test_match_statement_binds_named_tuple_fields_in_declaration_order() -> None:
    match Ours(1, 3):
        case Ours(x, y, None):
            assert (x, y) == (1, 3)
        case _:
            pytest.fail("no match")


def test_named_tuple_subclass_constructor_returns_an_instance_of_the_subclass() -> None:
    assert type(Narrower(1)) is Narrower
    assert Narrower(1).sum == 3


def test_wrong_constructor_arguments_raise_a_type_error_that_lists_the_fields() -> None:
    for values, named in [((), {}), ((1, 2, "here", 4), {}), ((1,), {"z": 3}), ((1,), {"x": 3})]:
        with pytest.raises(TypeError, match="Ours takes one value for each of its fields: x, y, label"):
            Ours(*values, **named)  # type: ignore[arg-type]


def test_subclass_with_a_custom_new_has_its_own_signature() -> None:
    class Made(Ours):
        __slots__ = ()

        def __new__(cls, size: int) -> Made:
            return super().__new__(cls, size, size)

    assert Made(3) == (3, 3, None)
    assert list(inspect.signature(Made).parameters) == ["size"]
