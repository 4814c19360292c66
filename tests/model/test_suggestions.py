"""Suggestions for mistyped names."""

import pytest

from factorywager.model.suggestions import suggest_name

NAMES = ("API_TOKEN", "DATABASE_URL", "import")


@pytest.mark.parametrize(
    ("word", "expected"),
    [("API_TOKN", "API_TOKEN"), ("api-token", "API_TOKEN"), ("IMPROT", "import"), ("hunter2", None), ("", None)],
)
def test_the_closest_candidate_is_suggested_in_its_own_spelling(word: str, expected: str | None) -> None:
    assert suggest_name(word, iter(NAMES)) == expected


def test_suggest_name_returns_none_if_the_best_match_is_below_the_cutoff() -> None:
    assert suggest_name("foo", ["color"], cutoff=0.5) == "color"
    assert suggest_name("foo", ["color"], cutoff=0.66) is None
