"""`diff`: which parts of two values differ, and no part of either."""

import pytest

from factorywager.middleware.history.comparing import compare
from factorywager.model import Secret
from factorywager.records.fingerprints import Fingerprints

CASES = {
    "a text": ("one", "two", {"value": "changed"}),
    "the same": ("one", "one", {"value": "same"}),
    "a number is no document": ("12", "13", {"value": "changed"}),
    "JSON": (
        '{"host": "a", "password": "x", "old": 1, "list": [1, {"b/c": null}]}',
        '{"host": "a", "password": "y", "new": [], "list": [1, {"b/c": false}]}',
        {
            "/host": "same",
            "/password": "changed",
            "/old": "removed",
            "/list/0": "same",
            "/list/1/b~1c": "changed",
            "/new": "added",
        },
    ),
    "only one is JSON": ('{"a": 1}', "one", {"value": "changed"}),
    "a URL": (
        "postgresql://user:one@db.example.com:5432/app",
        "postgresql://user:two@db.example.com/app",
        {
            "scheme": "same",
            "username": "same",
            "password": "changed",
            "hostname": "same",
            "port": "removed",
            "path": "same",
        },
    ),
    "a URL with a line break at its end": (
        "https://user:one@a.example",
        "https://user:one@a.example\n",
        {"value": "changed", "scheme": "same", "username": "same", "password": "same", "hostname": "same"},
    ),
    "JSON in another layout": ('{"a": 1}', '{"a":1}', {"value": "changed", "/a": "same"}),
    "a URL with a port that is none": ("http://a.example:x/", "http://a.example:y/", {"value": "changed"}),
    "deep JSON": ("[" * 100_000, "[" * 100_001, {"value": "changed"}),
}


@pytest.mark.parametrize("case", CASES)
def test_compare_reports_an_outcome_for_each_part_of_the_values(case: str) -> None:
    one, other, outcomes = CASES[case]
    prints = Fingerprints()
    values = Secret(one), Secret(other)
    parts = compare(*values, prints)
    assert {part.name: part.outcome for part in parts} == outcomes


def test_json_field_has_the_same_fingerprint_as_a_whole_secret_with_that_value() -> None:
    prints = Fingerprints()
    (part,) = compare(Secret('{"password": "made-up"}'), Secret('{"password": "made-up"}'), prints)
    assert part.left == part.right == prints.compute_for_value(Secret("made-up"))
