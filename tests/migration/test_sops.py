"""Files that the real encrypted with sops are left as they are, so that it can still decrypt them."""

from __future__ import annotations

import subprocess

import pytest

from harness.backups import KEY
from harness.command_line import CommandLine
from harness.parts import require_from_conda

pytestmark = pytest.mark.long

_DOTENV = "# database\nDB_PASSWORD=Xk29 #fjq8Zm\nTLS_KEY=one\\ntwo\nAPI_TOKEN_unencrypted=Vx8Rm2Kq9TzLw4\n"
_FILES = {
    ".env": _DOTENV,
    "secrets.yaml": "db:\n    password: Xk29fjq8Zm\n    token_unencrypted: Vx8Rm2Kq9TzLw4\n",
    "secrets.json": '{\n\t"db": {\n\t\t"password": "Xk29fjq8Zm"\n\t}\n}\n',
    "cluster.yaml": "kind: Secret\nstringData:\n    password: Xk29fjq8Zm\n---\nkind: ConfigMap\ndata:\n    env: dev\n",
}


def _sops(command: CommandLine, *arguments: str) -> bytes:
    environment = {"HOME": command.env["HOME"], "SOPS_AGE_KEY": str(KEY)}
    argv = [require_from_conda("sops"), *arguments]
    return subprocess.run(argv, cwd=command.directory, env=environment, capture_output=True, check=True).stdout


def _encrypt(command: CommandLine, name: str, *options: str) -> bytes:
    (command.directory / name).write_text(_FILES[name])
    _sops(command, "encrypt", "--in-place", "--age", str(KEY.public), *options, name)
    return (command.directory / name).read_bytes()


@pytest.mark.parametrize(
    ("name", "options", "line"),
    [
        (".env", (), "migrate .env --all --replace"),
        (".env", (), "migrate .env --secrets --blank"),
        (".env", (), "import --all"),
        (".env", (), "import"),
        ("secrets.yaml", (), "migrate secrets.yaml --all --replace"),
        ("secrets.json", (), "migrate secrets.json --all --blank"),
        ("cluster.yaml", ("--encrypted-regex", "^stringData$"), "migrate cluster.yaml --all --replace"),
    ],
)
def test_an_encrypted_file_stays(command: CommandLine, name: str, options: tuple[str, ...], line: str) -> None:
    before = _encrypt(command, name, *options)
    done = command(*line.split())
    assert (command.directory / name).read_bytes() == before
    assert b"Xk29" in _sops(command, "decrypt", name)
    assert "encrypted with sops" in done.out.decode() + done.err
    assert done.status == (20 if b"Vx8Rm2Kq9TzLw4" in before else 0), done.err


def test_import_takes_the_other_files_of_the_project(command: CommandLine) -> None:
    before = _encrypt(command, ".env")
    (command.directory / ".env.local").write_text("DB_PASSWORD=Rk3vQ9xLm2Rt7YwB\nAPI_TOKEN_unencrypted=Wk3vQ9xLm2Rt7\n")
    command("import", "--all")
    assert "Rk3vQ9xLm2Rt7YwB" not in (command.directory / ".env.local").read_text()
    assert (command.directory / ".env").read_bytes() == before


def test_piping_decrypted_values(command: CommandLine) -> None:
    _encrypt(command, ".env")
    done = command("migrate", "-", "--format", "dotenv", "--all", "--dry-run", stdin=_sops(command, "decrypt", ".env"))
    assert "--output-type json" in done.out.decode() + done.err
    exact = _sops(command, "decrypt", "--output-type", "json", ".env")
    assert command("migrate", "-", "--format", "json", "--all", stdin=exact).status == 0
    assert command("get", "db-password").out == b"Xk29 #fjq8Zm\n"
    assert command("get", "tls-key").out == b"one\ntwo\n"
