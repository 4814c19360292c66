"""The rules of ``.gitignore`` files, with git itself as the measure, and with rules that were made to take for ever."""

import os
from pathlib import Path

import pytest
from hypothesis import HealthCheck, given, settings
from hypothesis import strategies as st

from factorywager.matching.gitignore import IgnoreRules
from harness.runner import git

pytestmark = pytest.mark.external

_ENVIRONMENT = {"GIT_CONFIG_GLOBAL": "/dev/null", "GIT_CONFIG_SYSTEM": "/dev/null", "PATH": os.environ["PATH"]}


def _ours(text: bytes, path: str) -> bool:
    """Whether a path is left out, as a walk from above comes to it: a directory that is left out is not entered."""
    rules = IgnoreRules(text)
    parts = os.fsencode(path).split(b"/")
    is_directory = path.endswith("/")
    if is_directory:
        parts.pop()
    for depth in range(1, len(parts) + 1):
        rule = rules.find_last_match(parts[:depth], depth < len(parts) or is_directory)
        if rule is not None and not rule.negated:
            return True
    return False


def _gits(repository: Path, text: bytes, paths: list[str]) -> list[bool]:
    """The same as git says it, of paths that need not exist."""
    (repository / ".gitignore").write_bytes(text)
    for path in paths:
        if path.endswith("/"):
            (repository / path).mkdir(parents=True, exist_ok=True)
    line = "check-ignore --no-index --stdin -z --verbose --non-matching"
    listed = b"".join(os.fsencode(path) + b"\0" for path in paths)
    fields = git(repository, line, stdin=listed, env=_ENVIRONMENT, status=(0, 1)).out.split(b"\0")
    patterns = fields[2::4]
    return [bool(pattern) and not pattern.startswith(b"!") for pattern in patterns]


@pytest.fixture(scope="module")
def repository(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """An empty repository."""
    path = tmp_path_factory.mktemp("repository")
    git(path, "init --quiet", env=_ENVIRONMENT)
    return path


@pytest.mark.parametrize(
    "line",
    [
        "f",
        "/f",
        "d/f",
        "d/",
        "/d/",
        "*.f",
        "d/*",
        "d/**",
        "**/f",
        "**/d/**/f",
        "a/**/f",
        "a**f",
        "a/***/f",
        "**",
        "/**",
        "/*",
        "!",
        "/",
        "//f",
        "d//f",
        "[z-a]",
        "[a-z]",
        "[!a-z]",
        "[^f]",
        "[f",
        "[]f]",
        "[[:alpha:]]",
        "[[:nothing:]]",
        "[[:alpha]",
        "[\\]f]",
        "[a-\\f]",
        "[d/]f",
        "\\f",
        "\\!f",
        "\\#f",
        "#f",
        "f\\",
        "f  ",
        "f\\ ",
        "f\\\\ ",
        "f\t",
        "f\r",
        "?",
        "a\\/f",
        "**\\/f",
        "*\\*",
        "\ufeff/f",
    ],
)
def test_each_kind_of_rule_matches_the_same_paths_as_git(line: str, repository: Path) -> None:
    paths = ["f", "d/f", "a/f", "a/d/f", "a/b/d/c/f", "af", "abf", "!f", "#f", "f ", "f\t", "f\\", "*", "x*", "g.f"]
    paths += ["]", "[", "ü", "a/d/x", "]f", "d/g"]
    text = line.encode()
    assert [_ours(text, path) for path in paths] == _gits(repository, text, paths)


_PART = st.text("abf*?[]!-^\\/ :", min_size=1, max_size=8)
_PATH = st.lists(st.text("abf[]-!", min_size=1, max_size=3), min_size=1, max_size=4).map("/".join)


@pytest.mark.long
@settings(max_examples=300, deadline=None, suppress_health_check=[HealthCheck.function_scoped_fixture])
@given(st.lists(_PART, min_size=1, max_size=4), st.lists(_PATH, min_size=8, max_size=16, unique=True))
def test_random_rules_match_the_same_paths_as_git(repository: Path, lines: list[str], paths: list[str]) -> None:
    text = "\n".join(lines).encode()
    assert [_ours(text, path) for path in paths] == _gits(repository, text, paths)


def test_non_utf8_rules_and_paths_match_as_in_git(repository: Path) -> None:
    paths = ["\udcff", "a\udcff", "ü", "a"]
    for text in (b"\xff", b"*\xff", b"?", b"[\xff]", b"[!a]"):
        assert [_ours(text, path) for path in paths] == _gits(repository, text, paths)


@pytest.mark.parametrize(
    "rule", ["*a" * 60 + "b", "**/a/" * 60 + "b", "*" * 5000 + "b", "[a-z]*" * 200 + "B", "*?" * 100 + "/" + "*a" * 99]
)
def test_pathological_rules_cause_no_catastrophic_backtracking(rule: str) -> None:
    """With expressions that try their stars again, each of these takes longer than the universe has."""
    rules = IgnoreRules(rule.encode())
    for path in ("a" * 255, "/".join("a" * 1000), "/".join(["a" * 255] * 15)):
        assert rules.find_last_match(path.encode().split(b"/"), False) is None
