"""Files that are too large, or have odd names or contents, get exact messages and commands."""

import json
import subprocess
from pathlib import Path

import pytest

from factorywager.addons.sandbox.installs.npm_settings import load_npm_settings
from factorywager.addons.sandbox.installs.registries import Registries, StoredLogins
from factorywager.formats.tool_files import npmrc
from harness.command_line import CommandLine
from harness.parts import require


@pytest.mark.external
@pytest.mark.parametrize(
    ("name", "store", "limit"), [("factorywager.team", "team", 64 << 20), ("factorywager/stores.toml", "own", 1 << 20)]
)
def test_oversized_team_file_or_stores_toml_is_rejected_with_its_size_limit(
    command: CommandLine, name: str, store: str, limit: int
) -> None:
    path = command.directory / name
    path.parent.mkdir(exist_ok=True)
    with path.open("wb") as file:
        file.truncate(limit + 1)
    done = command.fw("get token --store", store, env={"XDG_CONFIG_HOME": str(command.directory)}, status=15)
    assert "is too large" in done.err, done.err
    assert f"{limit:,} bytes" in done.err, done.err


@pytest.mark.long
@pytest.mark.parametrize("name", ["ends\\", "it\\'s \\\\ %s", "two\nlines 100%\\", "last\n"])
def test_cd_command_printed_by_checkup_works_in_every_shell(command: CommandLine, name: str) -> None:
    folder = command.directory / name
    folder.mkdir()
    (folder / ".env").write_text("API_TOKEN=k3Jd8sLq0Zx7Vb2Nm5Tg\n")
    findings = command.fw("checkup", command.directory, "--json", status=20).json()["findings"]
    (fix,) = [each["command"] for each in findings if (each["command"] or "").startswith("cd ")]
    for shell in require("fish", "zsh", "bash", "dash"):
        script = fix.replace("fw import", "pwd")
        assert subprocess.check_output([shell, "-c", script], env=command.env, text=True) == f"{folder}\n", shell


def test_npmrc_settings_with_special_characters_are_copied_unchanged_into_the_sandbox(tmp_path: Path) -> None:
    settings = {"message": "one\nignore-scripts=false", "tag": " a;b ", "init-license": "a\\\\b", "x\ny": '"1"'}
    (tmp_path / ".npmrc").write_text("".join(f"{json.dumps(a)}={json.dumps(b)}\n" for a, b in settings.items()))
    logins = StoredLogins(lambda _: None, lambda *_: None, lambda *_: None)
    registries = Registries({"NPM_CONFIG_GLOBALCONFIG": str(tmp_path / "none")}, str(tmp_path), logins)
    load_npm_settings(registries)
    before, after = (tmp_path / ".npmrc").read_bytes(), registries.home_files[".npmrc"].encode()
    assert npmrc.read_values(after, ".npmrc", {}) == npmrc.read_values(before, ".npmrc", {})
