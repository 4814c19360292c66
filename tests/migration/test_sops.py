"""Files that the real sops has encrypted: `import` and `migrate` get the values of ``sops exec-env``."""

import json
import os
import shlex
import subprocess
import sys
from collections.abc import Sequence
from pathlib import Path

import pytest

from harness.backups import KEY
from harness.command_line import CommandLine
from harness.parts import require_from_conda
from harness.runner import Result
from harness.terminal import at_terminal

pytestmark = pytest.mark.external

_DUMP = [sys.executable, "-Ic", "import json, os; print(json.dumps(dict(os.environ)))"]
_DOTENV = (
    "# database\nDB_PASSWORD=Xk29 #fjq8Zm\nTLS_KEY=one\\ntwo\nQUOTED=\"Xk29'\nBUILT=${HOME} $x \nEMPTY=\nPORT=1\n"
    "PORT=3000\nTOKEN_unencrypted='Vx8Rm2Kq9TzLw4 #1\n"
)
_YAML = "DB_PASSWORD: 'Xk29 #fjq8Zm'\nPORT: 3000\nBIG: 1000000.0\nFLAG: true\nWIN: C:\\new\nTLS_KEY: |\n    a\n    b\n"
_JSON = json.dumps({"DB_PASSWORD": "Xk29 #fjq8Zm", "PORT": 3000, "WIN": "C:\\new\n", "NAME": "é\u2028<"})
_NESTED = "db:\n    password: Xk29fjq8Zm\n"
_CLUSTER = "kind: Secret\nfirst: Xk29fjq8Zm\n---\nkind: Secret\nsecond: Rk3vQ9xLm2\n"


class SopsProject(CommandLine):
    """sops is on the PATH, and finds its key where it looks by default."""

    def __init__(self, directory: Path) -> None:
        super().__init__(directory)
        keys = Path(self.env["HOME"]) / "sops-config/sops/age/keys.txt"
        keys.parent.mkdir(parents=True)
        keys.write_text(f"{KEY}\n")
        self.env["XDG_CONFIG_HOME"] = str(keys.parents[2])
        self.env["PATH"] = f"{os.path.dirname(require_from_conda('sops'))}{os.pathsep}{self.env['PATH']}"

    def check_output(self, arguments: Sequence[str], result: Result) -> None:
        if arguments[0] in ("import", "migrate"):
            assert "Xk29" not in result.output


@pytest.fixture
def command(own_environment: None, tmp_path: Path) -> SopsProject:
    return SopsProject(tmp_path)


def _sops(command: CommandLine, *arguments: str) -> bytes:
    argv = [require_from_conda("sops"), *arguments]
    return subprocess.run(argv, cwd=command.directory, env=command.env, capture_output=True, check=True).stdout


def _encrypt(command: CommandLine, name: str, text: str) -> bytes:
    (command.directory / name).write_text(text)
    _sops(command, "encrypt", "--in-place", "--age", str(KEY.public), name)
    return (command.directory / name).read_bytes()


def _read_added(command: CommandLine, printed: bytes) -> dict[str, str]:
    variables = json.loads(printed)
    ignored = {"PWD", "LC_CTYPE", "SHLVL", "_", "COVERAGE_PROCESS_CONFIG", "FACTORYWAGER_DELIVERED"}
    return {name: variables[name] for name in variables.keys() - command.env.keys() - ignored}


def _run(command: CommandLine, *options: str) -> dict[str, str]:
    done = command.fw("run", *options, "--", *_DUMP)
    assert done.err == ""
    return _read_added(command, done.out)


@pytest.mark.long
@pytest.mark.parametrize(
    ("encrypted_as", "name", "text"),
    [
        pytest.param(".env", ".env", _DOTENV, marks=pytest.mark.smoke),
        (".env", ".env.enc", _DOTENV),
        ("a.yaml", "secrets.enc.yaml", _YAML),
        ("a.json", "secrets.json", _JSON),
    ],
    ids=["dotenv", "renamed", "yaml", "json"],
)
def test_run_gives_the_values_of_exec_env(command: CommandLine, encrypted_as: str, name: str, text: str) -> None:
    before = _encrypt(command, encrypted_as, text)
    expected = _read_added(command, _sops(command, "exec-env", encrypted_as, shlex.join(_DUMP)))
    assert expected["DB_PASSWORD"] == "Xk29 #fjq8Zm"
    file = (command.directory / encrypted_as).rename(command.directory / name)
    words = ["import"] if name == ".env" else ["import", name]
    command.fw(*words, "--dry-run")
    assert os.listdir(command.directory) == [name]
    command.fw(*words)
    assert _run(command) == expected
    assert file.read_bytes() == before
    written = [*command.directory.rglob("*"), *Path(command.env["HOME"]).rglob("*")]
    assert not any(b"Xk29" in path.read_bytes() for path in written if path.is_file())
    assert "Nothing was changed" in command.fw(*words).output
    command.fw("import --undo")
    assert (os.listdir(command.directory), file.read_bytes()) == ([name], before)
    assert b"db-password" not in command.fw("list --all --json").out


@pytest.mark.parametrize(
    ("name", "text", "profile"),
    [
        ("secrets.ini", "DB_PASSWORD = Xk29fjq8Zm\n", "default"),
        (".env.production.enc", 'DB_PASSWORD="Xk29fjq8Zm" # encrypted as one value\n', "production"),
    ],
)
def test_import_reads_sops_files_that_exec_env_cannot_use(
    command: CommandLine, name: str, text: str, profile: str
) -> None:
    _encrypt(command, name, text)
    assert f"fw import {name}" in command.fw("import", status=3).err
    command.fw("import", name)
    assert _run(command, "--profile", profile) == {"DB_PASSWORD": "Xk29fjq8Zm"}


def test_import_warns_of_an_empty_sops_value_and_fw_run_starts_without_it(command: CommandLine) -> None:
    _encrypt(command, ".env.production", "DB_PASSWORD=Xk29\nEMPTY=\n")
    assert "EMPTY is empty" in command.fw("import .env.production").output
    assert _run(command, "--profile", "production") == {"DB_PASSWORD": "Xk29"}


@pytest.mark.long
def test_a_changed_file_needs_force_and_undo_restores_the_value(command: CommandLine) -> None:
    _encrypt(command, ".env", "DB_PASSWORD=Xk29old\nPORT=1\n")
    command.fw("import --except PORT")
    _encrypt(command, ".env", "DB_PASSWORD=Xk29new\n")
    assert "--force" in command.fw("import", status=12).err
    command.fw("import --force")
    assert _run(command) == {"DB_PASSWORD": "Xk29new"}
    command.fw("import --undo")
    assert _run(command) == {"DB_PASSWORD": "Xk29old"}
    command.fw("import --undo")  # the file no longer has this value, so the store keeps it
    assert b"db-password" in command.fw("list --all --json").out


def test_two_files_with_different_values_do_not_share_an_entry(command: CommandLine) -> None:
    _encrypt(command, "a.yaml", "DB_PASSWORD: Xk29one\n")
    _encrypt(command, "b.yaml", "DB_PASSWORD: Xk29two\n")
    done = command.fw("import a.yaml b.yaml --force", status=12)
    assert "DB_PASSWORD has different values in these files" in done.err
    assert command.fw("list --all --json").json() == []


def test_an_import_fails_if_run_would_give_another_value(command: CommandLine) -> None:
    (command.directory / "old.json").write_text('{"DB_PASSWORD": "Xk29old"}')
    (command.directory / "factorywager.toml").write_text(
        '[project]\nname = "shop"\n[sources.old]\nkind = "file"\npath = "old.json"\n'
        '[secrets.DB_PASSWORD]\nchain = ["old", "store"]\n'
    )
    before = _encrypt(command, ".env", "DB_PASSWORD=Xk29\n")
    done = command.fw("import", status=12)
    assert "would not give DB_PASSWORD the same value as sops" in done.err
    assert (command.directory / ".env").read_bytes() == before


def test_import_reports_variables_that_cannot_be_delivered(command: CommandLine) -> None:
    _encrypt(command, ".env", "GOOD=Xk29\nexport BAD=Xk29\nTOKEN=op://dev/shop/token\n")
    done = command.fw("import --json", status=20)
    assert [each["variable"] for each in done.json()["left"]] == ["export BAD", "TOKEN"]
    assert _run(command) == {"GOOD": "Xk29"}


@pytest.mark.long
def test_a_sops_file_must_be_imported_separately_from_plaintext_files(command: CommandLine) -> None:
    before = _encrypt(command, ".env", "DB_PASSWORD=Xk29 #fjq8Zm\n")
    (command.directory / ".env.local").write_text("API_TOKEN=Rk3vQ9xLm2Rt7YwB\n")
    assert "separately" in command.fw("import .env .env.local", status=2).err
    assert "fw import .env" in command.fw("import").output
    command.fw("import .env")
    assert _run(command) == {"DB_PASSWORD": "Xk29 #fjq8Zm", "API_TOKEN": "Rk3vQ9xLm2Rt7YwB"}
    assert (command.directory / ".env").read_bytes() == before


@pytest.mark.parametrize("verb", ["import", "migrate"])
@pytest.mark.parametrize(
    ("fault", "message"), [("sops", "not found in PATH"), ("key", "no key that opens it"), ("mac", "MAC mismatch")]
)
def test_import_and_migrate_write_nothing_if_sops_is_missing_or_cannot_decrypt(
    command: CommandLine, verb: str, fault: str, message: str
) -> None:
    raw = _encrypt(command, ".env", _DOTENV)
    if fault == "mac":
        (command.directory / ".env").write_bytes(raw.replace(b"Vx8Rm2", b"Vx8Rm3"))
    env = {"sops": {"PATH": "/none"}, "key": {"XDG_CONFIG_HOME": "/none"}}.get(fault)
    done = command.fw(verb, ".env", env=env, status={"sops": 10, "key": 7, "mac": 14}[fault])
    assert message in done.err
    assert os.listdir(command.directory) == [".env"]


@pytest.mark.parametrize(
    ("name", "text", "count"),
    [("a.yaml", _NESTED, 1), ("a.yaml", _CLUSTER, 4), ("a.ini", "[db]\npassword = Xk29fjq8Zm\n", 1)],
    ids=["nested", "documents", "sections"],
)
def test_import_refers_nested_values_to_migrate_which_stores_them(
    command: CommandLine, name: str, text: str, count: int
) -> None:
    _encrypt(command, name, text)
    assert f"`fw secret migrate {name}`" in command.fw("import", name, status=2).err
    entries = command.fw(f"migrate {name} --json --service com.example.a --quiet").json()["entries"]
    values = [command.fw("get", each["name"], "--service", "com.example.a").out for each in entries]
    assert len(values) == count
    assert b"Xk29fjq8Zm\n" in values


@pytest.mark.parametrize("source", [".env", "-"])
def test_migrate_copies_the_values(command: CommandLine, source: str) -> None:
    before = _encrypt(command, ".env", _DOTENV)
    assert "plaintext" not in command.fw("migrate", source, "--all", stdin=before).output
    assert command.fw("get db-password").out == b"Xk29 #fjq8Zm\n"
    assert command.fw("get tls-key").out == b"one\ntwo\n"
    command.fw("get sops-mac", status=3)


@pytest.mark.parametrize("line", ["migrate .env --all --replace", "migrate --blank", "run --env-file .env -- true"])
def test_commands_that_need_plaintext_reject_the_file(command: CommandLine, line: str) -> None:
    before = _encrypt(command, ".env", _DOTENV)
    done = command.fw(line, status=2)
    assert "encrypted with sops" in done.err
    assert (command.directory / ".env").read_bytes() == before


@pytest.mark.parametrize("value", ["Xk29 #fjq8Zm", "Xk29 # fjq", "Xk29\\nfjq", "Xk29 ", "Xk29${HOME}"])
def test_migrate_from_stdin_reports_sops_values_that_dotenv_parsing_would_alter(
    command: CommandLine, value: str
) -> None:
    _encrypt(command, ".env", f"PLAIN=Rk3vQ9\nDB_PASSWORD={value}\n")
    plain = _sops(command, "decrypt", ".env")
    (command.directory / ".env").unlink()
    done = command.fw("migrate - --format dotenv --all", stdin=plain)
    assert "DB_PASSWORD" in done.err
    if "if this is sops output" not in done.err:
        command.fw("get db-password", status=3)
    assert "PLAIN" not in done.err


@pytest.mark.parametrize("value", ['"Xk29fjq8Zm"', "'Xk29fjq8Zé'", "Xk29fjq8Zm #1", "Xk29\\nfjq8Zm"])
def test_import_stops_at_a_piped_value_that_sops_means_differently(command: CommandLine, value: str) -> None:
    (command.directory / "deploy").mkdir()
    _encrypt(command, "deploy/app.env", f"# a\nAPI_TOKEN=Rk3vQ9xLm2\nDB_PASSWORD={value}\nEMPTY=\nA_unencrypted=1\n")
    plain = _sops(command, "decrypt", "deploy/app.env")
    assert "`fw secret migrate deploy/app.env`" in command.fw("migrate - --all", stdin=plain, status=12).unwrapped
    assert "`fw import deploy/app.env`" in command.fw("import - --yes", stdin=plain, status=12).unwrapped
    assert command.fw("list --json").json() == []

    command.fw("import deploy/app.env")
    assert _run(command) == _read_added(command, _sops(command, "exec-env", "deploy/app.env", shlex.join(_DUMP)))


def test_import_takes_piped_values_that_sops_has_not_printed_or_means_alike(command: CommandLine) -> None:
    _encrypt(command, "app.env", 'API_TOKEN=Rk3vQ9xLm2\nDB_PASSWORD="Xk29fjq8Zm"\n')
    command.fw("import - --only API_TOKEN", stdin=_sops(command, "decrypt", "app.env"))
    command.fw("import - --yes", stdin='API_TOKEN="Rk3vQ9xLm2"\n')  # as Doppler or varlock prints it
    assert command.fw("get API_TOKEN").text == "Rk3vQ9xLm2\n"


def test_a_decrypted_file_loses_its_quotes_as_with_a_dotenv_loader(command: CommandLine) -> None:
    _encrypt(command, "app.env", 'DB_PASSWORD="Xk29fjq8Zm"\n')
    _sops(command, "decrypt", "--output", ".env", "app.env")
    command.fw("import .env")
    assert _run(command) == {"DB_PASSWORD": "Xk29fjq8Zm"}


def test_import_skips_a_value_that_dotenvx_has_encrypted_too(command: CommandLine) -> None:
    _encrypt(
        command, ".env", "DB_PASSWORD=Xk29(8Zm)\nAPI_TOKEN=DOTENV-CIPHERTEXT-3-SECP256K1-AES256GCM-034f9bb705-BMx3\n"
    )
    assert "skipped API_TOKEN: it is encrypted by dotenvx" in command.fw("import", status=20).err
    assert _run(command) == {"DB_PASSWORD": "Xk29(8Zm)"}


@pytest.mark.long
def test_sops_can_prompt_at_the_terminal(command: CommandLine) -> None:
    _encrypt(command, ".env", "DB_PASSWORD=Xk29\n")
    asking = "sh -c 'printf Key: >/dev/tty; head -n1 /dev/tty'"
    terminal = at_terminal(command, "import", XDG_CONFIG_HOME="/none", SOPS_AGE_KEY_CMD=asking)
    terminal.expect("Key:")
    terminal.type(f"{KEY}\n")
    terminal.expect("[Y/n]")
    terminal.type("\n")
    assert terminal.end() == 0
    assert _run(command) == {"DB_PASSWORD": "Xk29"}


@pytest.mark.parametrize("option", ["--only=DB_PASSWORD", "--except=PORT"])
def test_a_variable_that_is_left_out_is_not_stored(command: CommandLine, option: str) -> None:
    _encrypt(command, ".env", "DB_PASSWORD=Xk29fjq8Zm\nPORT=3000\n")
    command.fw("import", option)
    assert command.fw("get DB_PASSWORD").out == b"Xk29fjq8Zm\n"
    assert command.fw("get PORT", status=3).out == b""
