"""The README's commands on Windows with a recent Python, where `stat` and `fstat` disagree about `st_ctime`."""

from __future__ import annotations

from collections.abc import Callable
from pathlib import Path

import pytest

import factorywager
from harness.newest_windows_python import install_newest_python
from harness.wine import Done, Wine

pytestmark = [pytest.mark.long, pytest.mark.release]


@pytest.fixture
def fw(wine: Wine, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Callable[..., Done]:
    """Run a command in an empty project, with a home of its own."""
    python = install_newest_python()
    (tmp_path / "shop").mkdir()
    monkeypatch.chdir(tmp_path / "shop")
    env = {
        "PYTHONPATH": wine.path(Path(factorywager.__file__).parents[1]),
        "FACTORYWAGER_HOME": wine.path(tmp_path / "home"),
    }
    return lambda *words, stdin=b"": wine.run([python, "-m", "factorywager", *words], env=env, stdin=stdin)


def test_the_demo_runs_in_a_vault(fw: Callable[..., Done]) -> None:
    done = fw("--store", "vault", "demo")
    assert done.status == 0, done


@pytest.mark.parametrize("store", ["vault", "credential-manager"])
def test_a_value_is_replaced(fw: Callable[..., Done], store: str) -> None:
    """The previous version goes into a vault, whichever store has the entry."""
    entry = ("--store", store, "--service", "com.example.newest", "token")
    for value in (b"made-up-first", b"made-up-second"):
        done = fw("set", *entry, stdin=value)
        assert done.status == 0, done
    assert fw("get", "-n", *entry).out == b"made-up-second"


def test_a_project_is_imported_and_restored(fw: Callable[..., Done], wine: Wine) -> None:
    text = b"PORT=3000\r\nSESSION_SECRET=made-up-9f8Qz7Lk2Xw4Vb6N\r\n"
    Path(".env").write_bytes(text)
    done = fw("import")
    assert done.status == 0, done
    assert b"made-up" not in Path(".env").read_bytes()
    show = "import os; print(os.environ['SESSION_SECRET'])"
    assert fw("run", "--", wine.path(install_newest_python()), "-c", show).out.strip() == b"made-up-9f8Qz7Lk2Xw4Vb6N"
    assert fw("import", "--undo").status == 0
    assert Path(".env").read_bytes() == text
