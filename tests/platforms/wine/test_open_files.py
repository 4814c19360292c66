"""Windows does not let a file be replaced while another program has it open."""

from pathlib import Path

import pytest

from harness.platforms.windows_project import WindowsProject
from harness.platforms.wine import Wine

pytestmark = pytest.mark.long  # Windows starts slowly

TOKEN = "made-up-9f8Qz7Lk2Xw4"


def test_import_asks_to_close_an_open_dotenv_file_and_succeeds_once_it_is_closed(
    wine: Wine, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    project = WindowsProject(wine, tmp_path, monkeypatch)
    Path(".env").write_text(f"API_TOKEN={TOKEN}\n")
    holding = "with open('.env'): print(start(stdout=PIPE, stderr=STDOUT).communicate()[0].decode())"
    assert "close any program that has the file open" in project.drive(holding, "import", "--yes")
    done = project.fw("import --yes")
    assert TOKEN not in Path(".env").read_text(), done
    assert project.fw("get -n API_TOKEN").out == TOKEN.encode()
