"""`integrate` and `--install-timer` on Windows, installed as pip installs it, for a user with a space in the name."""

import io
import json
import re
import tomllib
import zipfile
from collections.abc import Mapping, Sequence
from pathlib import Path
from xml.etree import ElementTree

import pip._vendor.distlib
import pytest

from harness.platforms.windows_node import install_windows_node
from harness.platforms.wine import Wine
from harness.runner import Result, Runner

pytestmark = [pytest.mark.long, pytest.mark.release]

ROOT = Path(__file__).parents[3]
HELPERS = ("--service", "com.factorywager.helpers")

# Node cannot use the pipes of a Linux process, and Wine takes the user's folders from its registry.
_START = """\
import json, os, subprocess, sys
command, variables = json.load(sys.stdin)
os.environ.update(variables)
done = subprocess.run(command, input=b"", capture_output=True)
print(json.dumps([done.returncode, done.stdout.decode(), done.stderr.decode(errors="replace")]))
"""
# A mock, because no ssh-add for Windows is available.  It asks as OpenSSH's does, and its agent is a file.
_SSH_ADD = """\
import os, pathlib, subprocess, sys
agent, key = pathlib.Path(os.environ["USERPROFILE"], "agent"), sys.argv[-1]
assert os.path.isfile(key)
if "-qT" in sys.argv:
    sys.exit(not agent.exists())
assert os.environ["SSH_ASKPASS_REQUIRE"] == "force"
agent.write_bytes(subprocess.check_output([os.environ["SSH_ASKPASS"], f"Enter passphrase for {key}: "]))
"""


class WindowsUser(Runner):
    """Starts ``factorywager.exe`` and other programs from the PATH, with a profile folder of its own."""

    def __init__(self, wine: Wine, directory: Path) -> None:
        self.wine = wine
        self.home = self.directory = directory / "Alice Smith"
        self.bin = self.home / ".local/bin"
        self.bin.mkdir(parents=True)
        venv = self.home / "venv"
        options = ("--without-pip", "--system-site-packages")
        assert wine.python("-m", "venv", *options, wine.path(venv)).status == 0
        (venv / "Lib/site-packages/sources.pth").write_text(wine.path(ROOT / "src"))
        self.python = wine.path(venv / "Scripts/python.exe")
        for name, entry in tomllib.loads((ROOT / "pyproject.toml").read_text())["project"]["scripts"].items():
            module, _, function = entry.partition(":")
            self.install(name, f"from {module} import {function}\n{function}()\n")
        self.env = {
            "USERPROFILE": wine.path(self.home),
            "HOMEDRIVE": "",
            "HOMEPATH": "",
            "APPDATA": wine.path(self.home / "AppData/Roaming"),
            "LOCALAPPDATA": wine.path(self.home / "AppData/Local"),
            "PATH": f"{wine.path(self.bin)};C:\\windows\\system32",
            "FACTORYWAGER_STORE": "vault",
            "NODE_SKIP_PLATFORM_CHECK": "1",
        }

    def install(self, name: str, code: str) -> None:
        """Write a console script with pip's launcher."""
        archive = io.BytesIO()
        with zipfile.ZipFile(archive, "w") as script:
            script.writestr("__main__.py", code)
        launcher = Path(pip._vendor.distlib.__file__).with_name("t64.exe").read_bytes()
        (self.bin / f"{name}.exe").write_bytes(launcher + f'#!"{self.python}"\n'.encode() + archive.getvalue())

    def write(self, name: str, text: str) -> Path:
        path = self.home / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_bytes(text.encode())
        return path

    def run(self, command: str | list[str], **env: str) -> Result:
        done = self.wine.python("-c", _START, stdin=json.dumps([command, self.env | env]).encode())
        assert done.status == 0, done
        status, out, err = done.json()
        return Result(status, out.encode(), err)

    def _execute(self, arguments: Sequence[str], stdin: bytes, env: Mapping[str, str]) -> Result:
        assert not stdin, "the relay passes no input"
        return self.run(["factorywager", *arguments], **env)


@pytest.fixture
def user(wine: Wine, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> WindowsUser:
    user = WindowsUser(wine, tmp_path)
    monkeypatch.chdir(user.home)
    return user


def test_npm_gets_its_token_through_run(user: WindowsUser) -> None:
    user.env["PATH"] += f";{user.wine.path(install_windows_node())}"
    user.env["npm_config_update_notifier"] = "false"
    text = "registry=http://127.0.0.1:9/\r\n//127.0.0.1:9/:_authToken=made-up-npm\r\n"
    file = user.write(".npmrc", text)
    assert " run` gets npm:127.0.0.1:9 from the store" in user.fw("integrate npm").err
    assert "made-up-npm" not in file.read_text()
    # Node cannot connect under Wine, so this only reads the settings
    assert b"//127.0.0.1:9/:_authToken = (protected)" in user.fw("run npm config list").out
    user.fw("integrate npm --undo")
    assert file.read_bytes() == text.encode()


def test_ssh_match_exec_line_works_under_cmd(user: WindowsUser) -> None:
    user.install("ssh-add", _SSH_ADD)
    key = user.write(".ssh/id_ed25519", "private")
    user.write(".ssh/id_ed25519.pub", "public")
    entry = f"ssh-key:Z:{key}"
    assert f'"{entry}"' in user.fw("integrate ssh --dry-run").err
    user.fw("set", *HELPERS, entry, "made-up-phrase")
    assert f"gets {entry} from the store" in user.fw("integrate ssh").err
    (line,) = re.findall(r'^Match exec "([^"%]+)"$', (user.home / ".ssh/config").read_text(), re.M)
    done = user.run(f"cmd.exe /c {line}")  # as `system` does
    assert done.status == 0, done
    assert (user.home / "agent").read_text() == "made-up-phrase\n", done
    assert "already" in user.fw("integrate ssh").err


def test_integrate_terraform_installs_the_credentials_helper_and_undo_removes_it(user: WindowsUser) -> None:
    tokens = {"credentials": {"tf.example.com": {"token": "made-up-tf"}}}
    user.write("AppData/Roaming/terraform.d/credentials.tfrc.json", json.dumps(tokens))
    done = user.fw("integrate terraform")
    assert "gets terraform:tf.example.com from the store" in done.err
    assert b"MZ" not in done.out
    user.fw("integrate terraform --undo")
    assert not list((user.home / "AppData/Roaming/terraform.d/plugins").iterdir())


def test_keyring_exe_stays_installed_until_both_pip_and_uv_integrations_are_undone(user: WindowsUser) -> None:
    user.write("AppData/Roaming/pip/pip.ini", "[global]\r\nindex-url = https://bob:made-up-pip@a.example/simple\r\n")
    user.fw("integrate pip")
    user.fw("integrate uv")
    user.fw("integrate pip --undo")
    assert user.run(["keyring", "get", "a.example", "bob"]).out.strip() == b"made-up-pip"
    user.fw("integrate uv --undo")
    assert not (user.bin / "keyring.exe").exists()


def test_integrate_moves_git_docker_aws_cargo_kubectl_and_pnpm_credentials(user: WindowsUser) -> None:
    user.write(".git-credentials", "https://bob:made-up@a.example\n")
    user.write(".docker/config.json", '{"auths": {"a.example": {"auth": "Ym9iOm1hZGUtdXA="}}}')
    user.write(".aws/credentials", "[default]\r\naws_access_key_id = AKIAMADEUP\r\naws_secret_access_key = made-up\r\n")
    user.write(".cargo/credentials.toml", '[registry]\ntoken = "made-up"\n')
    user.write(".kube/config", "users:\n- name: a\n  user:\n    token: made-up\n")
    user.write(".npmrc", "//a.example/:_authToken=made-up\n")
    for tool in ("git", "docker", "aws", "cargo", "kubectl", "pnpm"):
        assert " from the store" in user.fw("integrate", tool).err, tool


def test_vault_backup_install_timer_writes_a_scheduled_task_that_creates_a_backup(user: WindowsUser) -> None:
    folder = user.home / "OneDrive - R&D (Zürich)" / "Backups"
    folder.mkdir(parents=True)
    user.env["FACTORYWAGER_HOME"] = user.wine.path(user.home / "my vault")
    user.fw("set token made-up")
    done = user.fw("vault backup --sheet --install-timer", user.wine.path(folder))
    assert "without activating it" in done.err
    (file,) = user.home.glob("AppData/Local/factorywager/timers/*.xml")
    assert file.read_bytes().startswith(b"\xff\xfe")
    registered = user.run(done.text.splitlines()[-1])
    assert registered.status == 0, registered

    # Wine does not start tasks, so this does what the XML says: no streams, and none of the shell's settings
    task = {each.tag.partition("}")[2]: each.text for each in ElementTree.parse(file).iter()}
    assert task["Command"].endswith('pythonw.exe"')
    start = "import subprocess, sys; sys.exit(subprocess.call(sys.argv[1], cwd=sys.argv[2], creationflags=8))"
    del user.env["FACTORYWAGER_HOME"], user.env["FACTORYWAGER_STORE"]
    ran = user.run([user.python, "-c", start, f"{task['Command']} {task['Arguments']}", task["WorkingDirectory"]])
    assert ran.status == 0, ran
    assert len(list(folder.iterdir())) == 1, ran


def test_rotate_install_timer_accepts_task_scheduler_and_rejects_systemd(user: WindowsUser) -> None:
    rejected = user.fw("rotate --install-timer systemd", status=10)
    assert "to use task-scheduler" in rejected.err
    (line,) = user.fw("rotate --install-timer task-scheduler").text.splitlines()
    assert user.run(line).status == 0
