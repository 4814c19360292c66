"""`doctor` reports the project's and the user's files that cannot be read."""

from __future__ import annotations

from pathlib import Path

from harness.command_line import CommandLine


def test_doctor_reports_damaged_configuration_files(command: CommandLine) -> None:
    config = Path(command.env["HOME"], ".config/factorywager")
    config.mkdir(parents=True, exist_ok=True)
    files = {
        command.directory / "factorywager.toml": "<<<<<<< HEAD\n[project]\n",
        config / "stores.toml": "[other\n",
    }
    assert command("doctor").status == 0
    for path, text in files.items():
        path.write_text(text)
        done = command("doctor")
        assert done.status == 14, done
        assert path.name in done.out.decode(), done
        path.unlink()
