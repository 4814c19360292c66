"""Git Bash is told to leave alone each value that it would take for a path. platforms/wine has the real one."""

from types import SimpleNamespace

import pytest

from factorywager.model import msys


@pytest.mark.parametrize(
    ("before", "values", "after"),
    [
        ("", {"KEY": "/api"}, "KEY="),
        ("", {"KEY": "a=/b"}, "KEY="),
        ("", {"KEY": "a\\b"}, "KEY="),
        ("", {"key": "/api"}, "KEY=;key="),
        ("OWN", {"KEY": "/api"}, "OWN;KEY="),
        ("", {"KEY": "/api", msys.EXCLUSIONS: "OWN"}, "OWN;KEY="),
        ("KEY=", {"KEY": "/api"}, None),
        ("*", {"KEY": "/api"}, None),
        ("", {"KEY": "made+up=", "OUT": "./dist", "A;B": "/api"}, None),
    ],
)
def test_variable_with_a_path_like_value_is_excluded_from_msys_path_conversion(monkeypatch, before, values, after):
    monkeypatch.setattr(msys, "os", SimpleNamespace(name="nt"))
    assert msys.build_msys_exclusions({msys.EXCLUSIONS.lower(): before}, values).get(msys.EXCLUSIONS) == after
