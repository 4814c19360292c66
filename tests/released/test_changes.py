"""``changes.toml`` excuses only the differences that it lists, and only for as long as they occur."""

import json

import pytest

from . import changes
from .documented.recording import EXAMPLES, PLACES
from .releases import RECORDING, RELEASES


def test_each_change_has_a_reason_and_subjects_that_a_test_checks() -> None:
    subjects = {"library", "command line"}
    for script in json.loads(EXAMPLES.read_text(encoding="utf-8"))["scripts"]:
        subjects.update(f"{script}, {place}" for place in PLACES)
    for release in RELEASES:
        expected = json.loads((RECORDING.with_name(release) / "expected.json").read_text(encoding="utf-8"))
        subjects.update(f"{release}: {check}" for check in expected["checks"])

    for change in changes.CHANGES:
        assert change["reason"]
        assert change["differences"].keys() - subjects == set()


def test_unregistered_and_outdated_differences_fail(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(changes, "CHANGES", [{"differences": {"page": ["-fw get … => 0"]}}])
    changes.check_differences("page", ["-fw get token => 0"])
    with pytest.raises(AssertionError, match="register them"):
        changes.check_differences("page", ["-fw get token => 0", "-fw set token => 0"])
    with pytest.raises(AssertionError, match="register them"):
        changes.check_differences("other page", ["-fw get token => 0"])
    with pytest.raises(AssertionError, match="Remove these"):
        changes.check_differences("page", [])
