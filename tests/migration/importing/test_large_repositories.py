"""`import`, `check` and `status` in a repository with many apps or folders."""

from itertools import pairwise
from unittest.mock import Mock

import pytest

from factorywager.cli.output import Output
from factorywager.cli.terminal import progress
from factorywager.project.survey import committed_examples
from factorywager.project.survey.loaders import mentions
from factorywager.project.survey.readers import RepositorySurvey
from harness.in_process import fw
from harness.monorepo import create_monorepo

COMMANDS = ("import --yes", "check", "status")


@pytest.fixture
def root(tmp_path, monkeypatch):
    root = tmp_path / "shop"
    create_monorepo(root, 3)
    monkeypatch.chdir(root)
    monkeypatch.setenv("FACTORYWAGER_STORE", "vault")
    return root


def spy_on(monkeypatch, module, name):
    spy = Mock(wraps=getattr(module, name))
    monkeypatch.setattr(module, name, spy)
    return spy


@pytest.mark.external
def test_commands_list_committed_example_files_once_per_monorepo_not_once_per_app(root, monkeypatch):
    for command in COMMANDS:
        listings = spy_on(monkeypatch, committed_examples, "parse_example_blobs")
        comparisons = spy_on(monkeypatch, committed_examples, "make_relative_path")
        fw(command)
        assert (listings.call_count, comparisons.call_count) == (1, 0), command


@pytest.mark.external
def test_each_long_search_shows_progress_and_clears_it(root, monkeypatch):
    for number in range(50):
        (root / f"apps/app0/src/route{number}").mkdir()
    lines = []
    monkeypatch.setattr(progress, "_INITIAL_DELAY", 0)
    monkeypatch.setattr(Output, "progress", lambda _, text: lines.append(text))
    for command in COMMANDS:
        lines.clear()
        fw(command)
        shown = [pair for pair in pairwise(lines) if "searching" in str(pair[0])]
        assert len(shown) >= 3, command  # for loaders, defaults and other readers
        assert set(shown) == {("searching the project's folders (50 searched)", "")}


def test_code_that_only_reads_variables_is_not_parsed_for_mentions(tmp_path, monkeypatch):
    (tmp_path / ".env").touch()
    (tmp_path / "app.js").write_text("listen(process.env.PORT)")
    (tmp_path / "app.py").write_text("listen(os.environ['PORT'])")
    parses = spy_on(monkeypatch, mentions, "strip_comments")
    assert RepositorySurvey(str(tmp_path)).find_mentions(str(tmp_path / ".env")) == []
    parses.assert_not_called()


@pytest.mark.parametrize("name", ["process.env", ".envrc", ".env_local", ".dev.vars"])
def test_a_file_with_an_unusual_name_is_still_found_in_scripts(tmp_path, name):
    (tmp_path / name).touch()
    (tmp_path / "deploy.sh").write_text(f"grep TOKEN {name}\n")
    [mention] = RepositorySurvey(str(tmp_path)).find_mentions(str(tmp_path / name))
    assert mention.path == str(tmp_path / "deploy.sh")
