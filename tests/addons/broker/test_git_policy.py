"""Which git settings may leave the sandbox."""

import sys

import pytest

pytestmark = pytest.mark.skipif(sys.platform != "linux", reason="only Linux has the sandbox")


@pytest.mark.parametrize(
    ("key", "value", "is_harmless"),
    [
        ("remote.a.b.url", "https://git.example.test/a.git", True),
        ("remote.a.url", "git@git.example.test:a.git", True),
        ("remote.a.url", "../other.git", True),
        ("remote.a.url", "ext::sh", False),
        ("remote.a.url", "helper://host/a", False),
        ("remote.a.url", "ssh://-oProxyCommand=a/b", False),
        ("remote.a.url", "not-yet-there", False),
        ("remote.a.url", "file:///made-up/state/a", False),
        ("remote.a.url", "/proc/self/cwd/a", False),
        ("remote.a.url", "link/../../a", False),
        ("remote.a.url", "~/a", False),
        ("remote.a.uploadpack", "a", False),
        ("branch.a.remote", "origin", True),
        ("branch.a.remote", "unknown", False),
        ("branch.a.mergeoptions", "-s a", False),
        ("submodule.a.update", "rebase", True),
        ("submodule.a.update", "!a", False),
        ("core.worktree", "/made-up", False),
        ("core.worktree", "/made-up/shop/a", False),
        ("core.sshcommand", "a", False),
        ("includeif.gitdir:/.path", "a", False),
    ],
)
def test_select_harmless_accepts_only_git_settings_that_cannot_run_a_program(
    key: str, value: str, is_harmless: bool
) -> None:
    from factorywager.addons.sandbox.git.policy import GitConfigPolicy

    policy = GitConfigPolicy(["/made-up/shop"], ["/made-up/shop", "/made-up/state"])
    current = {"remote.origin.url": ["https://git.example.test/a.git"]}
    assert bool(policy.select_harmless("/made-up/shop/.git", current, {key: [value]})) == is_harmless
