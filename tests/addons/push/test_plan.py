"""`plan_step` decides as the table "The plan" in docs/reference/push.md says."""

from __future__ import annotations

import pytest

from factorywager.addons.push.plan import PushRequest, plan_step
from factorywager.project.local_values import LocalValue
from factorywager.project.outcome import ValueOutcome, ValueStatus
from factorywager.records.pushes import PushedSecret
from project.resolution.projects import manifest


def _make_local(origin="profile", fingerprint="new", status=ValueStatus.RESOLVED, keys=""):
    declaration = manifest(f"[secrets.KEY]\n{keys}").declarations["KEY"]
    return LocalValue(ValueOutcome(declaration, status), origin, fingerprint)


_LOCAL = {
    "same": _make_local(fingerprint="old"),
    "new": _make_local(),
    "inherited": _make_local("inherited"),
    "shell": _make_local("environment"),
    "edited": _make_local("dotenv", None),
    "file": _make_local(keys='as = { file = "key" }'),
    "lease": _make_local(fingerprint=None, status=ValueStatus.WOULD_LEASE),
    "missing": _make_local(fingerprint=None, status=ValueStatus.MISSING_REQUIRED),
    "optional": _make_local(fingerprint=None, status=ValueStatus.MISSING_OPTIONAL),
    "undeclared": None,
}

# The record of the last push, and the host's list.
_STAMPED = PushedSecret("old", "monday", "profile")
_UNSTAMPED = PushedSecret("old", None, "profile")
_HOST = {
    "empty": (None, {}),
    "foreign": (None, {"KEY": "monday"}),
    "pushed": (_STAMPED, {"KEY": "monday"}),
    "changed": (_STAMPED, {"KEY": "tuesday"}),
    "deleted": (_STAMPED, {}),
    "unstamped": (_UNSTAMPED, {"KEY": None}),
    "unlisted": (_UNSTAMPED, None),
}


def _plan(local, host, flags):
    request = PushRequest(["KEY"] if "--only" in flags else [], force="--force" in flags, prune="--prune" in flags)
    step = plan_step("KEY", _LOCAL[local], *_HOST[host], request)
    return step and (step.reason or step.action)


@pytest.mark.parametrize(
    ("local", "host", "flags", "expected"),
    [
        ("new", "empty", "", "add"),
        ("new", "pushed", "", "update"),
        ("same", "pushed", "", "unchanged"),
        ("same", "pushed", "--force", "unchanged"),
        ("same", "unstamped", "", "unchanged"),
        ("same", "unstamped", "--force", "update"),
        ("same", "unlisted", "", "unchanged"),
        ("new", "unlisted", "", "update"),
        ("new", "foreign", "", "exists"),
        ("new", "foreign", "--force", "update"),
        ("new", "changed", "", "changed"),
        ("same", "changed", "", "changed"),
        ("same", "changed", "--force", "update"),
        ("same", "deleted", "", "changed"),
        ("same", "deleted", "--force", "add"),
    ],
)
def test_a_change_on_the_host_is_overwritten_only_with_force(local, host, flags, expected):
    assert _plan(local, host, flags) == expected


@pytest.mark.parametrize(
    ("local", "host", "flags", "expected"),
    [
        ("undeclared", "pushed", "", "removed"),
        ("undeclared", "pushed", "--force", "removed"),
        ("undeclared", "pushed", "--prune", "delete"),
        ("undeclared", "changed", "--prune", "changed"),
        ("undeclared", "changed", "--prune --force", "delete"),
        ("undeclared", "deleted", "--prune", None),
        ("undeclared", "foreign", "--prune --force", None),
        ("undeclared", "unlisted", "--prune", "removed"),
        ("missing", "pushed", "--prune", "delete"),
        ("inherited", "pushed", "", "removed"),
        ("inherited", "pushed", "--only", "update"),
        ("inherited", "pushed", "--only --prune", "delete"),
        ("edited", "pushed", "--prune", "dotenv"),
    ],
)
def test_a_removed_secret_is_deleted_only_with_prune(local, host, flags, expected):
    assert _plan(local, host, flags) == expected


@pytest.mark.parametrize(
    ("local", "unnamed", "named"),
    [
        ("inherited", "inherited", "add"),
        ("shell", "environment", "add"),
        ("file", "file", "add"),
        ("edited", "dotenv", "dotenv"),
        ("lease", "lease", "lease"),
        ("missing", "missing", "missing"),
        ("optional", None, "missing"),
    ],
)
def test_an_excluded_value_is_not_sent_with_force(local, unnamed, named):
    assert _plan(local, "empty", "") == unnamed
    assert _plan(local, "empty", "--force") == unnamed
    assert _plan(local, "empty", "--only") == named
