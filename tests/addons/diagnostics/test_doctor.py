"""`doctor` reports the project's and the user's files that cannot be read."""

from pathlib import Path

from harness.command_line import CommandLine


def test_doctor_reports_damaged_configuration_files(command: CommandLine) -> None:
    config = Path(command.env["HOME"], ".config/factorywager")
    config.mkdir(parents=True, exist_ok=True)
    files = {
        command.directory / "factorywager.toml": "<<<<<<< HEAD\n[project]\n",
        config / "stores.toml": "[other\n",
    }
    command.fw("doctor")
    for path, text in files.items():
        path.write_text(text)
        done = command.fw("doctor", status=14)
        assert path.name in done.text, done
        path.unlink()
