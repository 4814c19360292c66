"""Vercel's guards, with a stand-in for its CLI; test_real_vercel.py has the real one."""

import pytest

from factorywager.errors import ConflictError

from .project import VERCEL

pytestmark = pytest.mark.external


@pytest.mark.parametrize("arguments", ["--git-branch feature", "--debug feature"])
def test_push_rejects_vercels_git_branch_argument(shop, arguments):
    assert "branch variables are not supported" in shop.fw(f"push {VERCEL} -- {arguments}", status=2).output


def test_push_fails_even_with_force_if_the_vercel_project_differs_from_the_last_push(pushed):
    message = pushed.fw(
        f"push {VERCEL} --force", env={"VERCEL_PROJECT_ID": "blog"}, status=ConflictError.exit_status
    ).output
    assert "now leads to Vercel project blog, production" in message


def test_an_unknown_environment_is_rejected(shop):
    assert "has no environment staging" in shop.fw(f"push {VERCEL} --environment staging", status=2).output
