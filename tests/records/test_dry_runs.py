"""A dry run refuses what the real run refuses because its records have no place."""

import os
from pathlib import Path

import pytest

from factorywager.blocking import Secrets
from harness.in_process import fw

pytestmark = pytest.mark.external


@pytest.mark.parametrize(
    "line",
    [
        ["migrate", "--secrets"],
        ["rotate", "token", "--driver", "generated"],
        ["integrate", "git"],
    ],
    ids=lambda line: line[0],
)
def test_dry_run_fails_like_the_real_run_if_the_journal_folder_is_unusable(
    line: list[str], monkeypatch: pytest.MonkeyPatch, tmp_path: Path
) -> None:
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("GIT_CONFIG_GLOBAL", str(tmp_path / "gitconfig"))
    monkeypatch.setenv("PATH", str(tmp_path / "bin"), prepend=os.pathsep)
    (tmp_path / "bin").mkdir()
    (tmp_path / "bin" / "git-credential-factorywager").touch(0o755)
    (tmp_path / ".env").write_text("API_TOKEN=made-up\n")
    Secrets().set("com.factorywager.cli", "token", "made-up")
    for room in ("migrations", "rotations", "integrations"):
        (Path(os.environ["FACTORYWAGER_HOME"]) / room).touch()
    dry, real = fw(*line, "--dry-run", status=17), fw(*line, status=17)
    errors = [each for each in (dry.err + real.err).splitlines() if each.startswith("error:")]
    assert len(errors) == 2
    assert all("/factorywager/" in each for each in errors)
