"""The command line on Windows: values through pipes and out of files, what it says, and where the vault lies."""

from pathlib import Path

import pytest

from harness.platforms.windows_project import WindowsCommandLine
from harness.platforms.wine import Wine

pytestmark = pytest.mark.long  # Windows starts slowly

SERVICE = "com.example.commands"
STORE = {"FACTORYWAGER_STORE": "credential-manager", "FACTORYWAGER_SERVICE": SERVICE}


def test_set_get_list_and_delete_work_with_credential_manager(windows: WindowsCommandLine) -> None:
    service = f"{SERVICE}.listed"  # where no other test leaves an entry
    env = {**STORE, "FACTORYWAGER_SERVICE": service}
    done = windows.fw("set token", stdin="made up\r\n", env=env)
    assert done.out == b""
    assert f"Stored {service}/token in the keyring" in done.err
    done = windows.fw("get token", env=env)
    assert done.out == b"made up\n"
    assert done.err == ""
    done = windows.fw("list --json", env=env)
    assert [entry["name"] for entry in done.json()] == ["token"]
    windows.fw("delete token", env=env)
    done = windows.fw("get token", env=env, status=3)
    assert done.out == b""
    assert "hint:" in done.err


@pytest.mark.parametrize(
    ("value", "status", "said"), [(b"x" * 2561, 15, "2,560"), (b"\xff\xfe", 2, "UTF-8"), (b"", 2, "empty")]
)
def test_set_rejects_oversized_non_utf8_and_empty_values(
    windows: WindowsCommandLine, value: bytes, status: int, said: str
) -> None:
    done = windows.fw("set token", stdin=value, env=STORE, status=status)
    assert said in done.err


def test_migrate_reads_a_file_with_crlf_newlines(wine: Wine, windows: WindowsCommandLine, tmp_path: Path) -> None:
    (tmp_path / ".env").write_bytes(b"API_TOKEN=abc\r\nOTHER='x y'\r\n")
    windows.fw("migrate", wine.path(tmp_path / ".env"), "--all", env=STORE)
    assert windows.fw("get -n other", env=STORE).out == b"x y"
    windows.fw("migrate", wine.path(tmp_path / "none"), env=STORE, status=3)


def test_doctor_reports_that_credential_manager_works(windows: WindowsCommandLine) -> None:
    done = windows.fw("doctor --json")
    report = done.json()
    assert report["store"] == "credential-manager"
    assert report["works"] is True
    assert "secret-service" not in report["sections"]
    states = {finding["what"]: finding["state"] for finding in report["sections"]["credential-manager"]}
    assert states == {"logon session": "ok", "contents": "ok", "limits": "ok", "Wine": "note"}


def test_demo_runs_successfully(windows: WindowsCommandLine) -> None:
    done = windows.fw("demo")
    assert "API_TOKEN = made-up-to…" in done.text


def test_sealed_vault_stores_a_value_too_long_for_credential_manager(windows: WindowsCommandLine) -> None:
    done = windows.fw("vault init --mode sealed")
    assert "AppData\\Local\\factorywager" in done.err
    windows.fw("--store vault set long", stdin=b"x" * 5000)
    done = windows.fw("--store vault get -n long")
    assert done.out == b"x" * 5000
    listed = windows.fw("list --json --service com.factorywager.vault", env=STORE).json()
    identity = windows.fw("vault status --json").json()["id"]
    assert [entry["name"].startswith(identity) for entry in listed].count(True) == 1


def test_tilde_in_factorywager_home_expands_to_the_windows_user_folder(wine: Wine) -> None:
    code = (
        "import os; from factorywager.model.home import default_vault_directory; "
        "print(default_vault_directory() == os.path.realpath("
    )
    code += "os.path.expanduser('~/mine')))"
    env = {"PYTHONPATH": wine.path(Path(__file__).parents[3] / "src"), "FACTORYWAGER_HOME": "~\\mine"}
    done = wine.python("-c", code, env=env)
    assert done.out.strip() == b"True", done


def test_secret_service_store_fails_as_unavailable(windows: WindowsCommandLine) -> None:
    done = windows.fw("--store secret-service get token", status=10)
    assert "hint:" in done.err


def test_secret_prompt_fails_without_a_console(wine: Wine) -> None:
    done = wine.python(
        "-c",
        "from factorywager.system.terminal.prompts import Prompts\n"
        "from factorywager.errors import InteractionNotAllowedError\n"
        "try: Prompts(False).secret('Value')\n"
        "except InteractionNotAllowedError: print('refused')",
        env={"PYTHONPATH": wine.path(Path(__file__).parents[3] / "src")},
    )
    assert done.out.strip() == b"refused", done


def test_set_reads_a_value_at_a_windows_console_without_echoing_it(
    wine: Wine, windows: WindowsCommandLine, tmp_path: Path
) -> None:
    console = wine.console(wine.launcher, "set", "typed", env=STORE, directory=tmp_path)
    console.expect(":")  # the question comes sign by sign, each with its own movements of the cursor
    console.type("made ux\x7fp\r")
    assert console.end() == 0
    assert "x" not in console.screen.partition(":")[2].partition("Stored")[0].replace("\x1b[?25", "")
    assert windows.fw("get -n typed", env=STORE).out == b"made up"


def test_empty_input_cancels_the_prompt(wine: Wine, tmp_path: Path) -> None:
    console = wine.console(wine.launcher, "set", "typed not", env=STORE, directory=tmp_path)
    console.expect(":")
    console.type("\r")
    assert console.end() == 6


def test_a_pem_block_that_is_pasted_at_a_console_is_stored_whole(
    wine: Wine, windows: WindowsCommandLine, tmp_path: Path
) -> None:
    pem = "-----BEGIN PRIVATE KEY-----\n" + "TWFkZSB1cCwgbm90IGEga2V5\n" * 5 + "-----END PRIVATE KEY-----"
    console = wine.console(wine.launcher, "set", "pasted", env=STORE, directory=tmp_path)
    console.expect(":")
    console.type(pem.replace("\n", "\r") + "\r")
    assert console.end() == 0
    assert windows.fw("get -n pasted", env=STORE).out == pem.encode()
