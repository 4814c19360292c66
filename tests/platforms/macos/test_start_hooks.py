"""The start hooks in an iCloud folder, and without /proc."""

import shlex
import venv
from collections.abc import Callable
from pathlib import Path
from subprocess import CompletedProcess

import pytest

pytestmark = pytest.mark.long

Mac = Callable[..., CompletedProcess[str]]

SECRET = "made-up-9f8Qz7Lk2Xw4"
# Linux has no file flags. As iCloud does, this hides everything below .venv.
_ICLOUD = """
import os, stat
class Hidden:
    st_flags = stat.UF_HIDDEN
    def __init__(self, status): self._status = status
    def __getattr__(self, name): return getattr(self._status, name)
def stat_in_icloud(path, *, real=os.stat, **options):
    return Hidden(real(path, **options)) if "/.venv/" in str(path) else real(path, **options)
os.stat = stat_in_icloud
"""


@pytest.fixture
def shop(mac: Mac, tmp_path: Path) -> Path:
    (tmp_path / "shop/.env").write_text(f"API_TOKEN={SECRET}\nPORT=3000\n")
    return tmp_path / "shop"


def _read(mac: Mac, script: str) -> str:
    done = mac("bash", "-ec", f"exec 2>&1\n{script}")
    assert done.returncode == 0, done.stdout
    return done.stdout


def test_check_reports_and_integrate_python_fails_if_icloud_hides_the_python_start_hook(
    mac: Mac, shop: Path, tmp_path: Path
) -> None:
    (tmp_path / "sitecustomize.py").write_text(_ICLOUD)
    in_icloud = ("env", f"PYTHONPATH={tmp_path}", "fw")
    (shop / "app.py").write_text("import os; print(os.environ['API_TOKEN'])")
    venv.create(shop / ".venv", symlinks=True)
    assert "fw integrate python" not in _read(mac, "(fw import --yes; fw integrate python) &>/dev/null; fw check")
    done = mac(*in_icloud, "check")
    assert "fw integrate python" in done.stdout + done.stderr
    assert mac(*in_icloud, "integrate", "python").returncode != 0
    venv.create(shop / "venv", symlinks=True)  # as the hint says
    _read(mac, shlex.join([*in_icloud, "integrate", "python", "venv"]))
    assert _read(mac, "venv/bin/python app.py") == f"{SECRET}\n"


def test_node_start_hook_warns_only_if_a_shell_script_already_sourced_the_dotenv_file(mac: Mac, shop: Path) -> None:
    (shop / "package.json").write_text('{"scripts": {"start": "node --env-file=.env app.js"}}')
    (shop / "app.js").write_text("console.log(process.env.API_TOKEN, process.env.PORT);")
    (shop / "start.sh").write_text("#!/bin/sh\nset -a\n. ./.env\nnode app.js\n")
    plaintext = _read(mac, "node --env-file=.env app.js")
    _read(mac, "fw import --yes; fw integrate node")
    prompt = 'eval "$(fw hook bash --update)"'
    assert _read(mac, f"{prompt}; node --env-file=.env app.js") == plaintext == f"{SECRET} 3000\n"
    assert "warning" in _read(mac, f"{prompt}; sh start.sh")
