"""`plan_step` decides as the table of reasons in docs/reference/deploy.md says."""

import pytest

from factorywager.addons.push.plan import PushRequest, plan_step
from factorywager.project.deployment.local_values import LocalValue
from factorywager.project.outcome import ValueOutcome, ValueStatus
from factorywager.records.pushes import UNKNOWN, PushedSecret
from project.resolution.projects import manifest


def _make_local(origin="profile", fingerprint="new", status=ValueStatus.RESOLVED, keys="", **fields):
    declaration = manifest(f"[secrets.KEY]\n{keys}").declarations["KEY"]
    return LocalValue(
        ValueOutcome(declaration, status), origin, fingerprint, **({"is_own": origin == "profile"} | fields)
    )


_LOCAL = {
    "same": _make_local(fingerprint="old"),
    "new": _make_local(),
    "inherited": _make_local("inherited"),
    "same inherited": _make_local("inherited", "old"),
    "shell": _make_local("environment"),
    "mixed": _make_local("inherited", is_own=True),
    "edited": _make_local("dotenv", None, is_own=True),
    "development line": _make_local("dotenv", None),
    "file": _make_local(keys='as = { file = "key" }'),
    "development file": _make_local("inherited", keys='as = { file = "key" }'),
    "lease": _make_local(fingerprint=None, status=ValueStatus.WOULD_LEASE),
    "development lease": _make_local("inherited", None, ValueStatus.WOULD_LEASE),
    "missing": _make_local("inherited", None, ValueStatus.MISSING_REQUIRED),
    "needed": _make_local("inherited", None, ValueStatus.MISSING_REQUIRED, is_own=True),
    "incomplete": _make_local("profile", None, ValueStatus.MISSING_REQUIRED, secrets=["PASSWORD"], unset=["HOST"]),
    "optional": _make_local("inherited", None, ValueStatus.MISSING_OPTIONAL),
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
    "borrowed": (_STAMPED._replace(origin="inherited"), {"KEY": "monday"}),
    "borrowed, unstamped": (_UNSTAMPED._replace(origin="inherited"), {"KEY": None}),
    "changed, borrowed": (_STAMPED._replace(origin="inherited"), {"KEY": "tuesday"}),
    "new, unlisted": (None, None),
    "from shell": (_STAMPED._replace(origin="environment"), {"KEY": "monday"}),
    "attempted": (PushedSecret(UNKNOWN, None, "profile"), {"KEY": "tuesday"}),
    "attempted, absent": (PushedSecret(UNKNOWN, None, "profile"), {}),
    "unconfirmed": (PushedSecret(UNKNOWN, "monday", "profile"), {"KEY": "monday"}),
    "unconfirmed, changed": (PushedSecret(UNKNOWN, "monday", "profile"), {"KEY": "tuesday"}),
}


def _make_step(local, host, flags, older=None):
    request = PushRequest(["KEY"] if "--only" in flags else [], force="--force" in flags, prune="--prune" in flags)
    return plan_step("KEY", _LOCAL[local], *_HOST[host], request, older)


def _plan(local, host, flags, older=None):
    step = _make_step(local, host, flags, older)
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
        ("missing", "pushed", "--only", "removed"),
        ("inherited", "pushed", "", "removed"),
        ("inherited", "pushed", "--only", "update"),
        ("inherited", "pushed", "--only --prune", "delete"),
        ("edited", "pushed", "--prune", "dotenv"),
        ("incomplete", "pushed", "--prune", "missing"),
        ("shell", "pushed", "--prune", "delete"),
        ("shell", "pushed", "--only", "update"),
        ("missing", "from shell", "--prune", "missing"),
        ("undeclared", "attempted", "--prune", "delete"),
        ("undeclared", "attempted, absent", "--prune", None),
        ("undeclared", "unconfirmed, changed", "--prune", "changed"),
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
        ("optional", "missing", "missing"),
    ],
)
def test_force_option_does_not_send_an_inherited_shell_plaintext_or_leased_value(local, unnamed, named):
    assert _plan(local, "empty", "") == unnamed
    assert _plan(local, "empty", "--force") == unnamed
    assert _plan(local, "empty", "--only") == named


@pytest.mark.parametrize("local", ["same", "new"])
@pytest.mark.parametrize(
    ("host", "action"), [("attempted", "update"), ("attempted, absent", "add"), ("unconfirmed", "update")]
)
def test_plan_repeats_an_unconfirmed_write_without_requiring_force(local, host, action):
    step = _make_step(local, host, "")
    assert step.action == action


def test_plan_requires_force_if_the_hosts_value_changed_after_an_unconfirmed_write():
    assert _plan("same", "unconfirmed, changed", "") == "changed"
    assert _plan("same", "unconfirmed, changed", "--force") == "update"


@pytest.mark.parametrize(
    ("local", "flags", "expected"),
    [
        ("new", "", "older"),
        ("same", "", "older"),
        ("new", "--force", "older"),
        ("new", "--only", "older"),
        ("new", "--only --force", "update"),
        ("undeclared", "--prune --force", "older"),
        ("undeclared", "--prune --force --only", "delete"),
    ],
)
def test_value_from_an_older_branch_is_sent_only_with_both_the_only_and_force_options(local, flags, expected):
    assert _plan(local, "pushed", flags, "merge main") == expected
    assert _make_step(local, "pushed", flags, "merge main").is_outdated


@pytest.mark.parametrize(
    ("local", "host", "is_harmless"),
    [
        *((local, "empty", True) for local in ("inherited", "shell", "missing")),
        *((f"development {kind}", "empty", True) for kind in ("line", "file", "lease")),
        *((local, "empty", False) for local in ("mixed", "edited", "file", "lease", "needed", "incomplete")),
        ("inherited", "foreign", True),
        ("new", "foreign", False),
        ("inherited", "borrowed", False),
        ("development line", "borrowed", False),
        ("shell", "from shell", False),
        ("inherited", "from shell", True),
        ("needed", "from shell", True),
    ],
)
def test_skipped_secret_counts_as_outdated_unless_the_profile_has_no_such_secret(local, host, is_harmless):
    step = _make_step(local, host, "")
    assert step.action == "skip"
    assert step.is_outdated == (not is_harmless)
    assert _make_step(local, host, "--only").is_outdated


@pytest.mark.parametrize(
    ("local", "host", "flags", "is_change", "is_outdated"),
    [
        ("new", "empty", "", True, True),
        ("new", "pushed", "", True, True),
        ("undeclared", "pushed", "--prune", True, True),
        ("undeclared", "pushed", "", False, True),
        ("same", "pushed", "", False, False),
        ("same inherited", "borrowed, unstamped", "--force", False, False),
        ("new", "from shell", "", True, True),
        ("edited", "from shell", "", False, True),
        ("development line", "from shell", "", False, True),
        ("file", "from shell", "", False, True),
    ],
)
def test_plan_step_sets_is_change_and_is_outdated_from_the_local_and_host_state(
    local, host, flags, is_change, is_outdated
):
    step = _make_step(local, host, flags)
    assert (step.is_change, step.is_outdated) == (is_change, is_outdated)


def test_new_secret_is_planned_as_add_if_the_host_cannot_list_its_secrets():
    assert _plan("new", "new, unlisted", "") == "add"


@pytest.mark.parametrize(
    ("local", "host", "flags", "detail"),
    [
        ("new", "pushed", "", ""),
        ("same", "deleted", "--force", ""),
        ("new", "foreign", "--force", "overwrites the host's own value"),
        ("inherited", "changed, borrowed", "--only --force", "inherited; overwrites the host's"),
        ("new", "foreign", "", "already on the host"),
        ("new", "deleted", "", "deleted on the host"),
        ("new", "changed", "", "changed on the host"),
        ("inherited", "empty", "", "inherited (send it with --only KEY)"),
        ("file", "empty", "", "as a file (send it with --only KEY)"),
    ],
)
def test_step_detail_describes_what_is_overwritten_or_blocks_the_push(local, host, flags, detail):
    actual = _make_step(local, host, flags).detail
    assert detail in actual if detail else not actual


@pytest.mark.parametrize(
    ("origin", "secrets", "inherited", "detail"),
    [
        ("environment", ["KEY"], [], "it uses a value from your shell"),
        ("environment", ["PASSWORD"], [], "it uses a value from your shell"),
        ("inherited", ["KEY"], ["KEY", "HOST"], "inherited"),
        ("inherited", [], ["KEY"], "inherited"),
        ("inherited", ["PASSWORD"], ["PASSWORD", "HOST"], "built from the inherited PASSWORD, HOST"),
        ("profile", ["PASSWORD"], ["KEY", "HOST"], "built from the inherited HOST, dotenv line"),
        ("profile", ["PASSWORD"], ["KEY"], "built from the inherited dotenv line"),
        ("profile", ["KEY"], [], ""),
    ],
)
def test_step_detail_lists_parts_from_outside_the_profile(origin, secrets, inherited, detail):
    local = _make_local(origin, secrets=secrets, inherited=inherited)
    assert plan_step("KEY", local, None, {}, PushRequest(["KEY"], force=False, prune=False)).detail == detail
