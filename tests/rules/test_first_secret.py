"""After `cp .env.example .env`, `import` has nothing to move, and still prepares the project for `set`.

The app is the real python-dotenv.
"""

import pytest

from .changed_values import APPS, NEW, OLD, LeakCheckedUser, answer_at_terminal, each_loader, list_warnings, start_app
from .situations import write_project
from .user import User

pytestmark = pytest.mark.external

EXAMPLE = "DB_PASSWORD=minioadmin\nOPENAI_API_KEY=\nPORT=8000\n"


@pytest.fixture
def ann(tmp_path):
    return LeakCheckedUser(tmp_path / "ann")


def make_app(text=EXAMPLE, loader="load_dotenv", folder=""):
    texts = {"requirements.txt": "python-dotenv\n", "app.py": APPS[loader], ".env.example": EXAMPLE, ".env": text}
    return {folder + name: content for name, content in texts.items()}


def commit_shop(user, texts):
    write_project(user, user.home / "shop", {".gitignore": ".env\n", **texts})
    user.shell("git add -A; git commit -qm Start")


def read_files(user):
    """The project's files, and the records of its folders."""
    paths = [path for path in user.directory.rglob("*") if path.is_file() and ".git" not in path.parts]
    return {path: path.read_bytes() for path in (*paths, *user.home.rglob("service"))}


@pytest.mark.long
@each_loader
def test_set_delivers_the_first_secret_after_importing_only_samples_also_in_a_clone(ann, loader):
    commit_shop(ann, make_app(loader=loader))
    assert "Fill in a secret:    fw set " in ann.fw("import").text
    assert "Nothing was changed" in ann.fw("import").text
    assert start_app(ann)[1] == ""
    ann.fw("check")
    assert list_warnings(ann.fw("set OPENAI_API_KEY", stdin=NEW)) == []
    values, warnings = start_app(ann)
    assert (values["OPENAI_API_KEY"], values["DB_PASSWORD"], warnings) == (NEW, "minioadmin", "")
    assert "warning" not in ann.fw("check").err

    ann.shell("git add -A; git commit -qm Import")
    bob = User(ann.home.parent / "bob")
    bob.shell(f"git clone -q {ann.directory} shop")
    bob.directory = bob.home / "shop"
    bob.fw("set OPENAI_API_KEY", stdin=OLD)
    bob.fw("setup")
    values, warnings = start_app(bob)
    assert (values["OPENAI_API_KEY"], values["PORT"], warnings) == (OLD, "8000", "")


@pytest.mark.parametrize(
    ("text", "options", "is_set_up"),
    [
        ("DB_PASSWORD=minioadmin\n", "", True),
        ("MAIL_TOKEN=\r\n", "", True),
        ("MAIL_TOKEN=your-key-here", "", True),
        ("PORT=8000\nLOG_LEVEL=\n", "", False),
        ("MAIL_TOKEN=\n", "--except MAIL_TOKEN", False),
        (f"MAIL_TOKEN=\nAPI_TOKEN={OLD}\n", "--except API_TOKEN", False),
    ],
)
def test_import_creates_a_manifest_only_if_a_line_is_a_secret_s_placeholder(ann, text, options, is_set_up):
    commit_shop(ann, make_app(text))
    assert ann.fw(f"import --json {options}").json()["entries"] == []
    assert (ann.directory / "factorywager.toml").exists() is is_set_up
    assert (ann.directory / ".env").read_bytes() == text.encode()


@pytest.mark.parametrize("undo", ["--undo", "--undo --all"])
def test_a_dry_run_or_undone_import_leaves_the_files_unchanged(ann, undo):
    commit_shop(ann, make_app())
    before = read_files(ann)
    assert "Dry run: nothing was changed." in ann.fw("import --dry-run").text
    assert read_files(ann) == before
    ann.fw("import")
    ann.fw(f"import {undo}")
    assert read_files(ann) == before


@each_loader
@pytest.mark.parametrize("steps", [["--undo --all"], ["--undo", "--undo --all"]])
def test_undo_all_writes_back_a_secret_that_was_set_after_the_import(ann, loader, steps):
    commit_shop(ann, make_app(loader=loader))
    ann.fw("import")
    ann.fw("set OPENAI_API_KEY", stdin=NEW)
    for step in steps:
        ann.fw(f"import {step}")
    assert (ann.directory / ".env").read_text() == EXAMPLE.replace("KEY=", f"KEY={NEW}")


@pytest.mark.parametrize(("answer", "is_set_up"), [("", True), ("n", False)])
def test_import_at_a_terminal_asks_before_it_creates_the_manifest(ann, answer, is_set_up):
    commit_shop(ann, make_app())
    answer_at_terminal(ann, "import", "[Y/n]", answer)
    assert (ann.directory / "factorywager.toml").exists() is is_set_up


@pytest.mark.long
@pytest.mark.parametrize("api_text", [EXAMPLE, f"OPENAI_API_KEY={OLD}\n"])
def test_import_of_sample_values_prepares_each_monorepo_app_for_fw_set(ann, api_text):
    commit_shop(ann, make_app(api_text, folder="apps/api/") | make_app(folder="apps/web/"))
    before = read_files(ann)
    ann.fw("import")
    ann.fw("import --undo")
    assert read_files(ann) == before
    assert "cd apps/web && fw set " in ann.fw("import").text
    assert "Nothing was changed" in ann.fw("import").text
    ann.fw("check")
    assert ann.fw("run -- true").err == ""
    root = ann.directory
    ann.directory = root / "apps/web"
    assert list_warnings(ann.fw("set OPENAI_API_KEY", stdin=NEW)) == []
    values, warnings = start_app(ann)
    assert (values["OPENAI_API_KEY"], warnings) == (NEW, "")
    ann.directory = root / "apps/api"
    assert start_app(ann)[0]["OPENAI_API_KEY"] == (OLD if OLD in api_text else "")
