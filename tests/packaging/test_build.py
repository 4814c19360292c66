"""`hatch_build.py`: the commit that a build records, and the description that a package index shows."""

import email
import os
import re
import runpy
import subprocess
import sys
import tarfile
import zipfile
from pathlib import Path

import pytest
from hatchling.metadata.core import ProjectMetadata
from hatchling.plugin.manager import PluginManager
from readme_renderer.markdown import render

from harness.release import ROOT, commit_all, copy_project, read_record
from harness.runner import git

pytestmark = pytest.mark.long

REPOSITORY = "https://git.example.com/example/factorywager"


def _build(source: Path, target: str, **variables: str) -> Path:
    argv = [sys.executable, "-m", "hatchling", "build", "--clean", "--target", target]
    env = {**os.environ, "FACTORYWAGER_BUILD_PLATFORM": "any", **variables}
    subprocess.run(argv, cwd=source, env=env, check=True, timeout=200)
    (built,) = (source / "dist").iterdir()
    return built


def _render_description() -> str:
    """The page, from the renderer of PyPI."""
    page = render(ProjectMetadata(str(ROOT), PluginManager()).core.readme)
    assert page is not None
    return page


def _list_targets(page: str) -> list[str]:
    return re.findall(r'(?:href|src)="([^"]*)"', page)


def test_wheel_records_the_commit_and_uncommitted_changes(tmp_path: Path) -> None:
    source = copy_project(tmp_path)
    assert read_record(_build(source, "wheel")) == {"commit": None, "modified": None, "native_client": False}
    commit = commit_all(source)
    (source / "src/factorywager/new.py").touch()
    assert read_record(_build(source, "wheel")) == {"commit": commit, "modified": True, "native_client": False}


def test_wheel_built_from_the_sdist_keeps_the_original_commit_and_repository_links(tmp_path: Path) -> None:
    """The sdist is unpacked and patched in another repository, as a distribution's packager would do."""
    commit = commit_all(copy_project(tmp_path / "clone"))
    with tarfile.open(_build(tmp_path / "clone", "sdist", FACTORYWAGER_BUILD_REPOSITORY=REPOSITORY)) as archive:
        archive.extractall(tmp_path / "unpacked")
    (source,) = (tmp_path / "unpacked").iterdir()
    commit_all(source)
    wheel = _build(source, "wheel")
    assert read_record(wheel) == {"commit": commit, "modified": False, "native_client": False}
    metadata = email.message_from_string(zipfile.Path(wheel, f"{source.name}.dist-info/METADATA").read_text("utf-8"))
    assert f"Source, {REPOSITORY}" in metadata.get_all("Project-URL")
    assert f"]({REPOSITORY}/blob/{commit}/SECURITY.md)" in metadata.get_payload()
    (source / "src/factorywager/errors.py").write_text("# patched\n")
    assert read_record(_build(source, "wheel")) == {"commit": commit, "modified": True, "native_client": False}


@pytest.mark.parametrize("compiler", ["false", "no-such-compiler"])
def test_a_platform_wheel_is_never_built_without_the_client(tmp_path: Path, compiler: str) -> None:
    argv = [sys.executable, "-m", "hatchling", "build", "--target", "wheel", "--directory", tmp_path]
    env = {**os.environ, "FACTORYWAGER_BUILD_PLATFORM": "manylinux_2_28_x86_64", "CC": compiler}
    done = subprocess.run(argv, cwd=ROOT, env=env, capture_output=True, text=True, timeout=200, check=False)
    assert done.returncode != 0
    assert "cannot compile the client for manylinux_2_28_x86_64" in done.stderr
    assert not list(tmp_path.iterdir())


@pytest.mark.parametrize("repository", ["", REPOSITORY])
def test_pypi_description_has_only_https_links_and_valid_anchors(
    repository: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("FACTORYWAGER_BUILD_REPOSITORY", repository)
    page = _render_description()
    anchors = {f"#{name}" for name in re.findall(r'id="([^"]*)"', page)}
    assert "#user-content-install" in _list_targets(page)
    assert [each for each in _list_targets(page) if not each.startswith("https://") and each not in anchors] == []
    assert "](" not in page
    assert "!--" not in page
    assert page.count("<table>") == len(re.findall(r"^\|[ |-]+\|$", (ROOT / "README.md").read_text(), re.M))
    assert ("<img" in page) == bool(repository)


def test_pypi_description_links_point_to_repository_files_at_the_built_commit(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("FACTORYWAGER_BUILD_REPOSITORY", f"{REPOSITORY}.git")
    commit = git(ROOT, "rev-parse HEAD").text.strip()
    targets = _list_targets(_render_description())
    assert {f"{REPOSITORY}/raw/{commit}/docs/session.svg", f"{REPOSITORY}/tree/{commit}/docs/adr"} <= set(targets)
    original = _list_targets(render((ROOT / "README.md").read_text()))
    assert [re.sub(rf"{REPOSITORY}/(raw|tree|blob)/{commit}/", "", each) for each in targets] == original


@pytest.mark.parametrize("repository", ["git.example.com/a/b", "https://user:made-up@git.example.com/a/b"])
def test_a_bad_repository_address_is_rejected(repository: str, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("FACTORYWAGER_BUILD_REPOSITORY", repository)
    with pytest.raises(ValueError, match="must look like https://"):
        _render_description()


def test_rewrite_links_ignores_code_spans_and_blocks() -> None:
    rewrite_links = runpy.run_path(str(ROOT / "hatch_build.py"))["rewrite_links"]
    code = "`calls[0](x)`\n```python\ncalls[0](x)\n```\n"
    assert rewrite_links(f"{code}[`a[0]` and\nb](c.md#d)", "", None) == f"{code}`a[0]` and\nb"
