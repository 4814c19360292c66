"""The start hooks for Python and Node on Windows."""

import json
import re
import shutil
from pathlib import Path

import pytest

from harness.platforms.windows_node import install_windows_node
from harness.platforms.windows_python import write_launchers
from harness.platforms.wine import Wine
from harness.runner import Result

pytestmark = pytest.mark.long

SECRET = "made-up-9f8Qz7Lk2Xw4"
SECRETS = {"API_TOKEN": "made-up-tökén-5c1d9e7a", "clientSecret": SECRET}
PYTHON = r".venv\Scripts\python.exe"
SITE_PACKAGES = r".venv\Lib\site-packages"

# Wine replaces the profile's variables when it starts a program, and Node cannot use the pipes of a Linux process.
_RELAY = """
import json, os, subprocess, sys
env = {name: value for name, value in (os.environ | json.loads(sys.argv[1])).items() if value}
done = subprocess.run(sys.argv[2], shell=True, env=env, input=b"", capture_output=True)
sys.stdout.buffer.write(done.stdout)
sys.stderr.buffer.write(done.stderr)
sys.exit(done.returncode)
"""
_FILES = {
    ".env": "".join(f"{name}={value}\n" for name, value in SECRETS.items()),
    "package.json": '{"scripts": {"postinstall": "set"}}',
    # A copy of the environment no longer ignores case.
    "app.js": "const { API_TOKEN, clientSecret } = { ...process.env };"
    "console.log(JSON.stringify({ API_TOKEN, clientSecret }));",
    "app.py": "import subprocess; subprocess.run('node app.js', check=True)",
    "mocks/npm.cmd": "@set\n",
    "mocks/uv.cmd": "@set\n",
    "exec.js": "require('child_process').exec(process.argv[2], (_, out) => console.log(out));",
    "exec_sync.js": "console.log(String(require('child_process').execSync(process.argv[2])));",
    "shell.py": "import subprocess, sys; subprocess.run(sys.argv[1], shell=True)",
    "words.py": "import subprocess, sys; subprocess.run(sys.argv[1].split())",
}


class User:
    """Works in a plaintext project that has a virtual environment, with a vault in the profile's usual folder."""

    def __init__(self, wine: Wine, home: Path) -> None:
        self._wine, self._python = wine, wine.python_home / "python.exe"
        root = home / "shop"
        for folder in ("AppData/Local", "bin", "shop/mocks", "shop/.venv/Scripts", "shop/.venv/Lib/site-packages"):
            (home / folder).mkdir(parents=True)
        for name, text in {**_FILES, ".venv/pyvenv.cfg": f"home = {wine.path(self._python.parent)}\n"}.items():
            (root / name).write_text(text)
        shutil.copy(self._python.parent / "Lib/venv/scripts/nt/venvlauncher.exe", root / ".venv/Scripts/python.exe")
        write_launchers(home / "bin", wine.path(self._python))
        self._env = {
            "USERPROFILE": wine.path(home),
            "LOCALAPPDATA": wine.path(home / "AppData/Local"),
            "PATH": rf"{wine.path(home / 'bin')};{wine.path(install_windows_node())};C:\windows\system32",
            "PYTHONPATH": wine.path(Path(__file__).parents[3] / "src"),
            "FACTORYWAGER_STORE": "vault",  # all tests share Wine's Credential Manager
            "NODE_SKIP_PLATFORM_CHECK": "1",
            "NPM_CONFIG_OFFLINE": "true",
            "NPM_CONFIG_AUDIT": "false",
            "NPM_CONFIG_UPDATE_NOTIFIER": "false",
        }

    def start(self, line: str, **env: str) -> Result:
        """Run a line of cmd.exe; an empty value removes a variable."""
        return self._wine.run([self._python, "-c", _RELAY, json.dumps(self._env | env), line])

    def read(self, line: str, **env: str) -> str:
        done = self.start(line, **env)
        assert done.status == 0, done
        return done.out.decode(errors="replace")

    def turn_on(self, *runtimes: str) -> None:
        """Import the project, turn on these hooks, and set NODE_OPTIONS as PowerShell's hook would."""
        self.read(" && ".join(["fw import --yes", *(f"fw integrate {runtime}" for runtime in runtimes)]))
        assert "made-up" not in Path(".env").read_text()
        if "node" in runtimes:
            code = self.read("fw hook powershell --update")
            self._env["NODE_OPTIONS"] = re.search(r"\$env:NODE_OPTIONS = '(.*)' \+", code)[1]


@pytest.fixture
def user(wine: Wine, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> User:
    user = User(wine, tmp_path)
    monkeypatch.chdir(tmp_path / "shop")
    return user


@pytest.mark.parametrize(("runtime", "line"), [("node", "node app.js"), ("python", f"{PYTHON} app.py")])
def test_a_program_gets_the_same_names_and_values_as_from_plaintext(user: User, runtime: str, line: str) -> None:
    plaintext = json.loads(user.read("node --env-file=.env app.js"))
    user.turn_on(runtime)
    assert json.loads(user.read(line)) == plaintext == SECRETS
    assert json.loads(user.read(line, LOCALAPPDATA="")) == SECRETS  # as below Turborepo
    user.read(f"fw integrate {runtime} --undo")
    assert json.loads(user.read(line)) == {}


@pytest.mark.parametrize(
    ("runtime", "program"),
    [
        ("node", "node exec.js"),
        ("node", "node exec_sync.js"),
        ("python", f"{PYTHON} shell.py"),
        ("python", f"{PYTHON} words.py"),
    ],
)
def test_npm_install_and_uv_sync_do_not_inherit_secrets_loaded_by_a_start_hook(
    user: User, runtime: str, program: str
) -> None:
    user.turn_on(runtime)
    assert f"clientSecret={SECRET}" in user.read(rf'{program} "mocks\npm.cmd run dev"')
    for install in (r"mocks\npm.cmd install", r"mocks\UV.CMD sync"):
        variables = user.read(f'{program} "{install}"')
        assert "USERPROFILE=" in variables, install
        assert "made-up" not in variables, install


def test_npm_install_inside_a_compound_shell_command_does_not_keep_the_secrets(user: User) -> None:
    user.turn_on("node")
    control, installed = user.read('node exec.js "set && echo NEXT_COMMAND && npm install"').split("NEXT_COMMAND")
    assert SECRET in control
    assert "USERPROFILE=" in installed
    assert "made-up" not in installed


def test_check_reports_a_hidden_pth_hook_file_and_integrate_python_repairs_it(user: User) -> None:
    user.turn_on("python")
    user.read(rf"attrib +h {SITE_PACKAGES}\factorywager_start.pth")
    assert json.loads(user.read(f"{PYTHON} app.py")) == {}
    done = user.start("fw check")
    assert "fw integrate python" in done.output, done
    user.read("fw integrate python")
    assert json.loads(user.read(f"{PYTHON} app.py")) == SECRETS


def test_integrate_python_fails_and_writes_nothing_if_site_packages_is_hidden(user: User) -> None:
    user.turn_on()
    user.read(f"""{PYTHON} -c "import ctypes; ctypes.windll.kernel32.SetFileAttributesW(r'{SITE_PACKAGES}', 2)" """)
    assert user.start("fw integrate python").status != 0
    assert list(Path(".venv/Lib/site-packages").iterdir()) == []
