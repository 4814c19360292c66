"""A start hook goes without single values, but passes nothing of a project or a profile that the user may not use."""

import pytest

from factorywager.errors import AccessDeniedError
from factorywager.flow.blocking import run
from factorywager.project.outcome import ValueOutcome, ValueStatus
from factorywager.project.start_hooks.omissions import HookOmissions

from ..checkout import NODE, Checkout


@pytest.mark.parametrize("is_about_project", [False, True])
def test_a_refusal_leaves_the_other_secrets_unless_it_is_about_the_project(
    shop: Checkout, is_about_project: bool
) -> None:
    shop.add({".env": "KEY=dev # reference\nOTHER=other # reference"}, NODE)
    resolver = shop.open()
    outcomes = run(resolver.resolve_all(["KEY", "OTHER"]))
    error = AccessDeniedError("refused")
    error.is_about_project = is_about_project
    outcomes["KEY"] = ValueOutcome(outcomes["KEY"].declaration, ValueStatus.FAILED, error=error)

    omissions = HookOmissions()
    if is_about_project:
        with pytest.raises(AccessDeniedError):
            omissions.require(resolver, outcomes)
    else:
        omissions.require(resolver, outcomes)
        assert omissions.names == ["KEY"]
