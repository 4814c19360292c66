"""A project's team file is the one in its own checkout, whatever the current directory is."""

from __future__ import annotations

from factorywager.blocking import resolve
from harness.team import have_key


def test_the_library_reads_the_team_file_of_the_directory_that_it_is_given(command, monkeypatch, tmp_path_factory):
    have_key(command)
    (command.directory / ".env").write_text("API_TOKEN=Vx8Rm2Kq9TzLw4aa\n")
    for line in ("team init ada", "import --store team"):
        assert command(*line.split()).status == 0
    monkeypatch.setenv("FACTORYWAGER_TEAM_IDENTITY_FILE", command.env["FACTORYWAGER_TEAM_IDENTITY_FILE"])
    monkeypatch.chdir(tmp_path_factory.mktemp("elsewhere"))
    assert resolve("API_TOKEN", directory=command.directory) == "Vx8Rm2Kq9TzLw4aa"
