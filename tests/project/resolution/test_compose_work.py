"""The work for `compose` grows linearly with the number of variables."""

import sys
from collections import Counter
from collections.abc import Callable
from pathlib import Path
from types import FrameType

import pytest

from factorywager.errors import TooLongError
from factorywager.project.survey.variable_usage import compare_with_code
from harness.work import counted

from .projects import ResolverProject, manifest


def _make_chain(size: int, template: str = "${V%d}", order: int = 1) -> str:
    tables = [f'[secrets.V{n + 1}]\ncompose = "{template.replace("%d", str(n))}"\n' for n in range(size)]
    return "".join(['[secrets.V0]\ndefault = "value"\n', *tables][::order])


def _count_calls(action: Callable[[], object]) -> int:
    """Includes built-in functions, unlike `counted`."""
    calls = 0

    def watch(frame: FrameType, event: str, argument: object) -> None:
        nonlocal calls
        calls += event in ("call", "c_call")

    before = sys.getprofile()
    sys.setprofile(watch)
    try:
        action()
    finally:
        sys.setprofile(before)
    return calls


@pytest.mark.parametrize("order", [1, -1], ids=["inputs first", "inputs last"])
def test_chain_of_composed_variables_resolves_in_linear_time(order: int) -> None:
    small, large = (ResolverProject(_make_chain(size, order=order)) for size in (50, 200))
    assert set(small.values().values()) == set(large.values().values()) == {"value"}
    assert _count_calls(large.outcomes) < 4.2 * _count_calls(small.outcomes)


@pytest.mark.long
def test_chain_of_composed_variables_may_be_longer_than_the_recursion_limit() -> None:
    size = sys.getrecursionlimit() + 100
    assert ResolverProject(_make_chain(size, order=-1)).values(f"V{size}") == {f"V{size}": "value"}


def test_compose_stops_building_values_once_an_input_exceeds_the_size_limit(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("factorywager.model.filters._MAX_LENGTH", 1000)
    fan_out = "".join(f'[secrets.F{n}]\ncompose = "${{V6}}${{V6}}"\n' for n in range(50))
    shop, found = ResolverProject(_make_chain(6, "${V%d}${V%d}") + fan_out), list[Counter[str]]()
    with counted(found):
        outcomes = shop.outcomes()
    assert {type(outcomes[f"F{n}"].error) for n in range(50)} == {TooLongError}
    assert found[0][str(Path("project/manifest/composing.py:compose_value"))] == 7


def test_unused_variables_are_found_in_linear_time(tmp_path: Path) -> None:
    small, large = (manifest(_make_chain(size)) for size in (50, 200))
    for each in (small, large):  # the first call fills caches
        compare_with_code(each, str(tmp_path))
    calls = [_count_calls(lambda each=each: compare_with_code(each, str(tmp_path))) for each in (small, large)]
    assert calls[1] < 4.2 * calls[0]


def test_undeclared_inputs_are_reported_in_linear_time() -> None:
    def check(size: int) -> None:
        with pytest.raises(AssertionError, match=f"W{size - 1}, which is not declared"):
            manifest(_make_chain(size, "${W%d}"))

    check(1)
    assert _count_calls(lambda: check(120)) < 6 * _count_calls(lambda: check(30))
