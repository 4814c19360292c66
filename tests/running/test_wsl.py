"""WSL, imitated: `WSL_DISTRO_NAME` is set, and a real exFAT mount stands for a Windows drive.

Like such a drive, it gives every file mode 777, ignores chmod and the case of names, and has no named pipes.
"""

import os
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path

import pytest

from factorywager.model.wsl import build_wslenv
from harness.command_line import CommandLine
from harness.parts import require

TOKEN = "tok_9fj3Kd82mfLq0zXw7Vb1"


@pytest.mark.parametrize(
    ("before", "after"),
    [
        ("", "FILE/wp:KEY/w"),
        ("WT_SESSION::GOPATH/l: ", "WT_SESSION:GOPATH/l:FILE/wp:KEY/w"),
        ("KEY/p", "KEY/p:FILE/wp"),
        ("KEY/u", "KEY/u:FILE/wp:KEY/w"),
        ("FILE/w:GONE/w:KEY/w", "KEY/w:FILE/wp"),
        ("KEY:FILE/wp", None),
    ],
)
def test_wslenv_keeps_the_user_s_entries(monkeypatch: pytest.MonkeyPatch, before: str, after: str | None) -> None:
    monkeypatch.setenv("WSL_DISTRO_NAME", "Ubuntu")
    monkeypatch.setenv("GONE", "of an outer run")
    names = ["KEY", "Path", "NODE_OPTIONS", "npm_config_//host/:_authToken"]
    environment = dict.fromkeys([*names, "FILE"], "x") | {"WSLENV": before}
    assert build_wslenv(environment, [*names, "UNSET"], ["FILE"]).get("WSLENV") == after


def _import_project(command: CommandLine) -> None:
    command.env["WSL_DISTRO_NAME"] = "Ubuntu"
    (command.directory / ".env").write_bytes(f"API_TOKEN={TOKEN}\r\nPORT=3000\r\n".encode())
    command.fw("import --yes --only API_TOKEN")  # by name, because these tests may run in a container, unlike WSL


@pytest.mark.external
def test_run_lists_its_variables_in_wslenv(command: CommandLine) -> None:
    _import_project(command)
    show = ("--", "printenv", "WSLENV")
    assert command.fw("run", *show, env={"WSLENV": "MINE/p"}).out == b"MINE/p:API_TOKEN/w:PORT/w\n"
    assert command.fw("run", *show, env={"API_TOKEN": "mine"}).out == b"API_TOKEN/w:PORT/w\n"
    assert command.fw("run --no-inherit", *show).out == b"API_TOKEN/w:PORT/w\n"
    assert command.fw("run", *show, env={"WSL_DISTRO_NAME": ""}, status=1).out == b""


@pytest.mark.long
def test_nested_runs_the_hook_and_load_set_wslenv(command: CommandLine) -> None:
    _import_project(command)
    inner = (sys.executable, "-m", "factorywager", "run", "--except", "API_TOKEN")
    assert command.fw("run --", *inner, "--", "printenv", "WSLENV").out == b"PORT/w\n"
    code = "import os, factorywager; factorywager.load(); print(os.environ['WSLENV'])"
    assert command.shell(f'"$PYTHON" -c "{code}"').out == b"API_TOKEN/w:PORT/w\n"
    command.fw("allow --shell")
    prompt = 'eval "$("$PYTHON" -m factorywager hook bash --update)"; printenv WSLENV'
    shown = command.shell(f"WSLENV=MINE/p bash -c '{prompt}; cd /; {prompt}'")
    assert shown.out == b"MINE/p:API_TOKEN/w:PORT/w\nMINE/p\n"


@pytest.mark.long
def test_a_secret_as_a_file_has_a_path_that_windows_can_open(command: CommandLine) -> None:
    command.env["WSL_DISTRO_NAME"] = "Ubuntu"
    manifest = '[project]\nname = "shop"\n[secrets]\nKEY = { as = { file = "key.pem", variable = "KEY_FILE" } }\n'
    (command.directory / "factorywager.toml").write_text(manifest)
    command.fw("set KEY", stdin=TOKEN)
    program = command.directory / "app.exe"  # a mock
    program.write_text("#!/bin/sh\nprintenv WSLENV KEY_FILE\n")
    program.chmod(0o755)
    assert command.fw("run --files=memory -- printenv KEY_FILE").out.startswith(b"/proc/")
    listed, path = command.fw("run --files=memory -- ./app.exe").out.split()
    assert (listed, os.path.basename(path)) == (b"KEY_FILE/wp", b"key.pem")


@pytest.fixture
def drive(command: CommandLine, tmp_path: Path) -> Iterator[Path]:
    mkfs, mount, losetup = require("mkfs.exfat", "mount.exfat-fuse", "losetup")
    if os.geteuid() != 0:
        pytest.skip("only root may mount a disk")
    image, root = tmp_path / "c.img", tmp_path / "c"
    image.touch()
    os.truncate(image, 16 << 20)
    root.mkdir()
    subprocess.run([mkfs, image], check=True, capture_output=True)
    device = subprocess.check_output([losetup, "--find", "--show", image], text=True).strip()
    try:
        subprocess.run([mount, device, root, "-o", "umask=0"], check=True, capture_output=True)
    finally:
        subprocess.run([losetup, "--detach", device], check=True)  # takes effect when it is unmounted
    command.directory = root / "Shop"
    command.directory.mkdir()
    yield root
    subprocess.run(["umount", "--lazy", root], check=True)


@pytest.mark.long
@pytest.mark.release  # needs /dev/fuse and a loop device, which containers lack
def test_project_on_a_windows_drive_works_if_its_path_is_typed_in_a_different_letter_case(
    command: CommandLine, drive: Path
) -> None:
    _import_project(command)
    command.fw("allow --shell")
    command.directory = drive / "shop"
    assert command.fw("run -- printenv API_TOKEN").out == f"{TOKEN}\n".encode()
    assert TOKEN.encode() in command.fw("hook bash --update").out
    command.fw("vault backup", str(drive), "--sheet")
    command.fw("check")
    command.fw("status")
    command.fw("import --undo")
    assert TOKEN in (drive / "Shop/.env").read_text()


@pytest.mark.long
@pytest.mark.release  # needs /dev/fuse and a loop device, which containers lack
def test_a_windows_drive_is_never_treated_as_private(command: CommandLine, drive: Path) -> None:
    _import_project(command)
    (command.directory / "template").write_text("{{ API_TOKEN }}")
    for words in (("export", "--secrets"), ("inject", "template")):
        assert "other users may be able to read out" in command.fw(*words, "-o", "out", "--force").err
        assert "other users" not in command.fw(*words, "-o", str(drive.parent / "out"), "--force").err
    assert "does not support named pipes" in command.fw("env-file pipe", status=17).err
    rejected = command.fw("vault init", env={"FACTORYWAGER_HOME": str(drive / "vault")}, status=4)
    assert "no file permissions" in rejected.err
    assert "chmod" not in rejected.err
