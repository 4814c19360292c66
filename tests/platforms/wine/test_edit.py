"""`edit` on Windows.  Scripts stand in for editors, and save the way Notepad does."""

from pathlib import Path

import pytest

from harness.platforms.windows_project import WindowsProject
from harness.platforms.wine import Wine

pytestmark = pytest.mark.long  # Windows starts slowly

VALUE = "made-up-für\nsecond"
NOTEPAD = """
import nt, os, sys
_, codec, added, path = sys.argv
assert os.environ['TEMP'] == os.path.dirname(path) and 'My_Setting' in nt.environ
text = open(path, encoding='utf-8').read()
open(path, 'w', encoding=codec, newline='\\r\\n').write(text + added.strip('-'))
"""


@pytest.fixture
def project(wine: Wine, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> WindowsProject:
    project = WindowsProject(wine, tmp_path, monkeypatch)
    project.declare("[secrets.AUX]\n", AUX=VALUE)
    folder = Path("O'Brien's Editor")
    folder.mkdir()
    (folder / "my edit.cmd").write_text(f'@"{project.python}" {project.script(NOTEPAD)[1]} %*\r\n')
    return project


def _name_editor(project: WindowsProject, codec: str, added: str) -> dict[str, str]:
    path = project.wine.path(project.directory / "O'Brien's Editor" / "my edit.cmd")
    return {"EDITOR": f'"{path}" {codec} {added}', "My_Setting": "1"}


@pytest.mark.parametrize("codec", ["utf-8-sig", "utf-16"])
def test_edit_ignores_the_editors_encoding_and_newline_changes(project: WindowsProject, codec: str) -> None:
    done = project.fw("edit AUX --allow-disk --json", env=_name_editor(project, codec, "-"))
    assert done.json()["outcome"] == "unchanged", done
    done = project.fw("edit AUX --allow-disk", env=_name_editor(project, codec, "third"))
    assert project.fw("get -n AUX").text == f"{VALUE}\nthird", done
    assert project.list_temporary_files() == []


def test_edit_writes_no_temporary_file_without_consent(project: WindowsProject) -> None:
    editor = _name_editor(project, "utf-8", "third")
    done = project.fw("edit AUX --yes", env=editor, status=17)
    assert "--allow-disk" in done.err, done
    console = project.console("edit", "AUX", **editor)
    console.expect("[y/N]")
    console.type("n\r")
    assert console.end() != 0
    assert not (project.local / "factorywager" / "temp").exists()


def test_edit_defaults_to_notepad_and_changes_nothing_if_the_editor_fails(project: WindowsProject) -> None:
    Path("notepad.cmd").write_text("@echo %~nx1\r\n@exit /b 1\r\n")  # the real one needs a display
    driver = "os.environ['PATH'] = os.getcwd(); print(start(stdout=PIPE, stderr=STDOUT).communicate()[0].decode())"
    shown = project.drive(driver, "edit", "AUX", "--allow-disk")
    assert shown.lower().startswith("edit-aux.txt")
    assert "notepad exited with an error; nothing was changed" in shown
    assert project.list_temporary_files() == []
