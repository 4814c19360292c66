"""`fw checkup` as a user runs it."""

import re
import shlex
import subprocess
import sys
from pathlib import Path

import pytest

from factorywager.stores.vault.store import VaultStore
from harness.command_line import CommandLine
from harness.protection import protect

pytestmark = pytest.mark.external

VALUE = "q7Zk2Lm9Xw4Rt8Bv1Nc6Hy3Jd5Fs0PgA"


@pytest.fixture
def laptop(command: CommandLine) -> Path:
    """The home directory, with none of the test runner's own variables in the environment."""
    kept = ("HOME", "PATH", "LANG", "FACTORYWAGER_", "XDG_", "PYTHON")
    command.env = {name: value for name, value in command.env.items() if name.startswith(kept)}
    return Path(command.env["HOME"])


def _take_snapshot(folder: Path) -> dict[Path, bytes | None]:
    return {path: path.read_bytes() if path.is_file() else None for path in folder.rglob("*")}


def test_checkup_changes_nothing_and_prints_no_secret(command: CommandLine, laptop: Path) -> None:
    command.fw("checkup")
    assert not Path(command.env["FACTORYWAGER_HOME"]).exists()
    (laptop / ".npmrc").write_text(f"//npm.internal/:_authToken={VALUE}\n")
    command.fw("set one", stdin=VALUE)
    before = _take_snapshot(laptop)
    for options in ([], ["--json"]):
        done = command.fw("checkup", *options, env={"API_TOKEN": VALUE}, status=20)
        assert VALUE not in done.output
    assert [each["kind"] for each in done.json()["findings"]] == ["login", "environment", "store"]
    assert _take_snapshot(laptop) == before


def test_checkup_lists_only_stored_secrets_that_have_no_passphrase_protection(
    command: CommandLine, laptop: Path
) -> None:
    command.fw("set open --service a", stdin="made-up")
    vault = VaultStore(command.env["FACTORYWAGER_HOME"])
    protect(vault, "a", "safe", "made-up")
    vault.close()
    done = command.fw("checkup --json")
    assert [each["names"] for each in done.json()["findings"]] == [["fw://a/open"]]


@pytest.mark.long
def test_checkup_advice_clears_a_dotenv_file_whose_secret_is_already_stored_as_protected(
    command: CommandLine, laptop: Path
) -> None:
    (project := laptop / "shop").mkdir()
    (project / "factorywager.toml").write_text('[project]\nname = "shop"\nservice = "a"\n')
    (project / ".env").write_text(f"API_TOKEN={VALUE}\n")
    vault = VaultStore(command.env["FACTORYWAGER_HOME"])
    protect(vault, "a", "api-token", VALUE)
    vault.close()
    [finding] = command.fw("checkup --json", status=20).json()["findings"]
    assert finding["command"] is None  # it might overwrite a newer value
    [advice] = re.findall("`(cd .*?)`", " ".join(finding["steps"]))
    script = f'fw() {{ {shlex.quote(sys.executable)} -m factorywager "$@"; }}; {advice}'
    subprocess.run(["bash", "-c", script], env=command.env, stdin=subprocess.DEVNULL, check=True)
    command.fw("checkup")


def test_a_locked_store_is_reported(command: CommandLine, laptop: Path) -> None:
    phrase = command.directory / "phrase"
    phrase.touch(0o600)
    phrase.write_text("made up\n")
    unlocked = {"FACTORYWAGER_VAULT_PASSPHRASE_FILE": str(phrase)}
    command.fw("vault init --mode passphrase", env=unlocked)
    command.fw("set one", stdin="made-up", env=unlocked)
    done = command.fw("checkup", status=21)
    assert "Not checked: the vault" in done.err, done.err


@pytest.mark.long
@pytest.mark.parametrize("name", ["it's $a (b) é", "new\nline\x1b"])
def test_fix_command_printed_by_checkup_quotes_paths_with_special_characters(
    name: str, command: CommandLine, laptop: Path
) -> None:
    (laptop / name).mkdir()
    (laptop / name / ".env").write_text(f"API_TOKEN={VALUE}\n")
    fix = command.fw("checkup --json", status=20).json()["findings"][0]["command"]
    assert fix in command.fw("checkup", status=20).text
    script = f'fw() {{ printf %s "$PWD"; }}; {fix}'
    assert subprocess.check_output(["bash", "-c", script], env=command.env, text=True) == str(laptop / name)


def test_a_missing_path_is_an_error(command: CommandLine) -> None:
    done = command.fw("checkup nowhere", status=3)
    assert done.out == b""


def test_status_all_suggests_checkup(command: CommandLine) -> None:
    assert "fw checkup" in command.fw("status --all").err
