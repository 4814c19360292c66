"""A project behind a link to a second drive, a file that is named on that drive, and paths in another case."""

import json
import shutil
from collections.abc import Iterator
from pathlib import Path

import pytest

from factorywager.stores.team.file import decode_team_file
from harness.platforms.windows_project import WindowsProject
from harness.platforms.wine import Wine

pytestmark = pytest.mark.long  # Windows starts slowly

TOKEN = "tok_9fj3Kd82mfLq0zXw7Vb1"
NEW_TOKEN = "tok_Lq0zXw7Vb19fj3Kd82mf"
DOTENV = f"API_TOKEN={TOKEN}\nPORT=3000\n"
_END = "--- status "
# The commands share one start of Python.  `run` ends its process, so it gets its own.
_DRIVER = f"""\
import json, os, subprocess, sys
from factorywager.cli.main import main
os.dup2(1, 2)
for directory, *words in json.loads(sys.argv[1]):
    os.chdir(directory)
    is_run = words[0] == "run"
    status = subprocess.call([sys.executable, "-m", "factorywager", *words]) if is_run else main(words)
    sys.stderr.flush()
    print({_END!r} + str(status) + ";", flush=True)
"""
_WRITE_RECORD_OF_1_5 = r"""
import sys
from factorywager.flow import Deadline, blocking
from factorywager.model import Ref, Secret
from factorywager.stores.credential_manager.store import CredentialManagerStore
from factorywager.stores.store import PLAIN, Terms
store, terms = CredentialManagerStore(), Terms(Deadline(60), False)
folder, key_id = sys.argv[1:]
blocking.run(store.set(Ref("com.factorywager.team", folder + r"\factorywager.team"), Secret(key_id), terms, PLAIN))
"""


class Computer(WindowsProject):
    r"""``C:\Code`` is a link to ``D:\Code``. The store is the default one, Credential Manager."""

    def __init__(self, wine: Wine, directory: Path, monkeypatch: pytest.MonkeyPatch) -> None:
        super().__init__(wine, directory, monkeypatch)
        (self.local / "factorywager" / "default-store").unlink()
        self.code = directory / "second" / "Code"
        self.code.mkdir(parents=True)
        self.links = {wine.prefix / "dosdevices" / "d:": self.code.parent, wine.prefix / "drive_c" / "Code": self.code}
        for link, target in self.links.items():
            link.symlink_to(target)

    def create_project(self, name: str) -> Path:
        folder = self.code / name
        folder.mkdir()
        (folder / ".env").write_text(DOTENV)
        (folder / "app.py").write_text("import os\nprint(os.environ['API_TOKEN'], os.getcwd())\n")
        return folder

    def run_steps(self, *steps: tuple[str, str], status: int = 0) -> list[str]:
        """Run each command line in its directory, and return what it printed."""
        lines = [[directory, *line.split()] for directory, line in steps]
        done = self.wine.python("-c", _DRIVER, json.dumps(lines), env=self.env, within=400)
        *results, _ = done.text.replace("\r", "").split(f"{_END}{status};\n")
        assert len(results) == len(steps), done.output
        return results


@pytest.fixture
def computer(wine: Wine, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[Computer]:
    computer = Computer(wine, tmp_path, monkeypatch)
    yield computer
    for link in computer.links:
        link.unlink()


def test_commands_treat_linked_and_differently_cased_paths_as_the_same_project(computer: Computer) -> None:
    blog = computer.create_project("Blog")
    api = computer.create_project("Api")
    linked = r"C:\Code\Blog"
    lower = r"d:\code\blog"
    imported, *_, ran, imported_elsewhere = computer.run_steps(
        (linked, "import --yes"),
        (linked, "check"),
        (linked, "team init alice"),
        (linked.lower(), "allow"),
        (lower, "team push --yes"),
        (linked.lower(), f"set API_TOKEN {NEW_TOKEN} --yes"),
        (linked.lower(), "team push --yes"),
        (r"D:\Code\Blog", "team pull --yes"),
        (linked, "status"),
        (linked, "scan . --service local.blog"),
        (linked, f"run -- {computer.python} app.py"),
        ("C:\\", r"import --yes d:\code\api\.env"),
    )
    assert " in .env" in imported, imported
    assert "D:" not in imported, imported
    assert ran.splitlines()[-1] == f"{NEW_TOKEN} {linked}"
    assert "Moved 1 secret" in imported_elsewhere
    assert [TOKEN in (folder / ".env").read_text() for folder in (blog, api)] == [False, False]
    computer.run_steps((linked, "import --undo"), ("C:\\", r"import --undo \\?\D:\Code\Api\.env"))
    assert (blog / ".env").read_text() == DOTENV
    assert (api / ".env").read_text() == DOTENV


@pytest.mark.parametrize("typed", [r"c:\code\{}", r"d:\code\{}"], ids=["link", "case"])
def test_team_key_that_release_1_5_trusted_under_a_linked_or_lower_case_path_still_applies(
    computer: Computer, typed: str
) -> None:
    name = f"Shop{typed[0].upper()}"
    real = rf"D:\Code\{name}"
    shop = computer.create_project(name)
    other = computer.create_project(f"Other{name}")
    computer.run_steps((real, "team init alice"), (rf"D:\Code\{other.name}", "team init alice"))
    own = (shop / "factorywager.team").read_bytes()
    key_id = decode_team_file(own).lines["alice",][0].key
    done = computer.wine.python("-c", _WRITE_RECORD_OF_1_5, typed.format(name.lower()), key_id, env=computer.env)
    assert done.status == 0, done
    shutil.rmtree(computer.local / "factorywager" / "team-seen")  # which 1.5.0 did not have
    shutil.copy(other / "factorywager.team", shop)
    (rejected,) = computer.run_steps((real, "team list"), status=7)
    assert "may have been replaced" in rejected
    (shop / "factorywager.team").write_bytes(own)
    computer.run_steps((real, "--store team set token made-up --yes"))


def test_commands_accept_files_on_another_drive(computer: Computer) -> None:
    computer.create_project("Store")
    (computer.code / "Store" / "app.py").write_text("import os\nprint(os.environ['PORT'])\n")
    (computer.directory / ".env").write_text(DOTENV)
    (computer.code / "more.env").write_text("PORT=4000\n")
    (computer.code / "template").write_text("{{ API_TOKEN }}")
    here = computer.wine.path(computer.directory)
    *_, ran = computer.run_steps(
        (here, "import --yes"),
        (here, r"import --yes D:\Code\Store\.env"),
        (here, r"inject D:\Code\template -o D:\Code\filled --force"),
        (here, r"export --secrets -o D:\Code\exported --force"),
        (here, r"scan D:\Code\Store --service local.shop"),
        (here, r"secret migrate --list"),
        (here, r"import --undo D:\Code\Store\.env"),
        (here, rf"run --env-file D:\Code\more.env -- {computer.python} D:\Code\Store\app.py"),
    )
    assert ran.splitlines()[-1] == "4000"
    assert (computer.code / "filled").read_text() == TOKEN
    assert (computer.code / "Store" / ".env").read_text() == DOTENV


def test_format_path_prints_a_relative_path_only_if_it_resolves_from_a_linked_directory(computer: Computer) -> None:
    r"""Windows applies ``..`` to the typed directory, so from a link it misses the real parent."""
    (computer.code / "Mono" / "web").mkdir(parents=True)
    link = computer.directory / "web"
    link.symlink_to(computer.code / "Mono" / "web")
    code = (
        "import os, sys; from factorywager.model.paths import format_path\n"
        "os.chdir(sys.argv[1]); print(*map(format_path, sys.argv[2:]))"
    )
    paths = [r"D:\Code\Mono\web\.env", r"D:\Code\Mono\.env"]
    shown = [
        computer.wine.python("-c", code, directory, *paths, env=computer.env).text.split()
        for directory in (r"C:\Code\Mono\web", computer.wine.path(link), "C:\\")
    ]
    assert shown == [[".env", r"..\.env"], [".env", paths[1]], paths]


def test_service_recorded_for_a_folder_is_found_through_a_link_to_another_drive(computer: Computer) -> None:
    """One record is under the real path. The other is from before the folder moved to ``D:`` and left a link."""
    for name in ("Real", "Moved"):
        (computer.code / name).mkdir()
    code = (
        "import os; from factorywager.project.folder_services import *\n"
        "plan_service_record(os.path.abspath('D:/Code/Real'), 'local.real').write()\n"
        "plan_service_record(os.path.abspath('C:/Code/Moved'), 'local.moved').write()\n"
        "for name in ('Real', 'Moved'):\n"
        "    os.chdir('C:/Code/' + name); print(*list_current_services(None))"
    )
    done = computer.wine.python("-c", code, env=computer.env)
    assert done.out.split() == [b"local.real", b"local.moved"], done
