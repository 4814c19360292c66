"""An app depends on the library as docs/installation.md says. These tests need a package index."""

import os
import re
import shlex
import subprocess
import sys
from pathlib import Path

import pytest

from harness.release import ROOT

pytestmark = [pytest.mark.long, pytest.mark.release, pytest.mark.timeout(1200)]

TOKEN = "dev7Qx2Lm9Rt4Kp"
APP = "import os, factorywager\nfactorywager.load()\nprint(os.environ['API_TOKEN'])\n"
TOOLS = Path(sys.executable).parent
CACHE = os.environ.get("UV_CACHE_DIR") or str(Path.home() / ".cache/uv")


def run_script(home, script):
    (home / "shop").mkdir(parents=True, exist_ok=True)
    env = {name: value for name, value in os.environ.items() if not name.startswith(("FACTORYWAGER_", "XDG_"))}
    env |= {"HOME": str(home), "PATH": f"{TOOLS}:{env['PATH']}", "UV_CACHE_DIR": CACHE, "UV_PYTHON": sys.executable}
    env |= {"FACTORYWAGER_STORE": "vault", "FACTORYWAGER_READY": "0"}
    done = subprocess.run(["bash", "-ec", script], cwd=home / "shop", env=env, input="", capture_output=True, text=True)
    assert done.returncode == 0, done.stdout + done.stderr
    return done.stdout.strip()


def test_adding_factorywager_to_an_apps_cross_platform_lock_file_downgrades_no_package(tmp_path):
    run_script(tmp_path, shlex.join([str(ROOT / ".ci/wheels"), "--apps"]))


def test_app_depending_on_the_library_gets_its_secret_locally_in_a_clone_and_when_deployed(tmp_path):
    section = (ROOT / "docs/installation.md").read_text().partition("## Use the library")[2].partition("\n## ")[0]
    adding, deploying = re.findall(r"```sh\n(.*?)```", section, re.DOTALL)
    export, install = deploying.splitlines()
    ada, bob, image = (tmp_path / name for name in ("ada", "bob", "image"))

    run_script(ada, f"uv init --package --build-backend hatch; echo .env >> .gitignore; echo API_TOKEN={TOKEN} > .env")
    (ada / "shop/app.py").write_text(APP)
    run_script(ada, adding.replace("PATH/TO/CLONE", shlex.quote(str(ROOT))) + "fw import --yes")
    assert run_script(ada, "uv run app.py") == TOKEN

    key = run_script(bob, "fw team key")
    run_script(ada, f"fw team init ada; fw team add bob {key}; fw team push API_TOKEN; {export}")
    run_script(ada, "git add .; git -c user.name=Ada -c user.email=ada@example.com commit -m App")
    run_script(bob, "git clone ../../ada/shop .; rm -r ../../ada; uv sync --locked; uv run fw setup")
    assert run_script(bob, "uv run app.py") == TOKEN

    run_script(image, "git -C ../../bob/shop archive HEAD | tar x; python -m venv .venv")
    run_script(image, f"PATH=$PWD/.venv/bin; {install}; pip install --no-deps .")
    assert run_script(image, "API_TOKEN=deployed .venv/bin/python app.py") == "deployed"
