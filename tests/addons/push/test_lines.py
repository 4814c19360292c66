"""When a checkout's dotenv lines may change a value on a host. test_checkouts.py has it with git's worktrees."""

from functools import partial
from pathlib import Path

import pytest

from factorywager.addons.push.commands import push as push_command
from factorywager.addons.push.plan import PushRequest
from factorywager.project.deployment import pushed_lines

from .memory_host import DEVELOPMENT, DOTENV, MemoryProject

pytestmark = pytest.mark.external

LINE = "URL=${KEY}@${HOST}\n"
FILES = {".env": f"HOST=local\n{LINE}", ".env.production": "HOST=live\n"}
EDITED = {".env.production": "HOST=new\n"}
NO_PRODUCTION = {".env.production": None}


@pytest.fixture
def shop(tmp_path, monkeypatch):
    shop = MemoryProject(tmp_path, monkeypatch)
    shop.declare("KEY = {}", DOTENV)
    shop.store(key="k")
    write_files(FILES)
    return shop


def write_files(files):
    for name, text in files.items():
        Path(name).unlink() if text is None else Path(name).write_text(text)


def move_lines(shop, root, **fields):
    """Have the record say that another checkout pushed the lines."""
    secrets = shop.records[0].secrets
    lines = secrets["URL"].lines._replace(root=str(root), **fields)
    shop.edit_record(secrets=secrets | {"URL": secrets["URL"]._replace(lines=lines)})


def drop_lines(shop):
    """Make the record one that 1.5.0 wrote."""
    shop.edit_record(secrets={name: each._replace(lines=None) for name, each in shop.records[0].secrets.items()})


def plan(shop, line="--prune --force"):
    """Return the action for URL, or the reason for skipping it."""
    return shop.push(line, status=(0, 22)).get("URL")


@pytest.mark.parametrize(
    ("files", "action"),
    [
        (NO_PRODUCTION, "missing"),
        ({".env.example": "HOST=live\n"}, "missing"),
        ({".env.example": "HOST=other\n"}, "add"),
        ({".env.example": FILES[".env"]}, "add"),
        ({".env.example": "", ".env.production": ""}, "add"),
        ({".env": None, ".env.production": f"HOST=live\n{LINE}"}, "add"),
        ({".env": None, ".env.production": "URL=${KEY}@${HOST:-local}\n"}, "missing"),
    ],
)
def test_first_push_skips_a_composed_value_if_a_dotenv_file_that_may_set_a_part_is_missing(shop, files, action):
    write_files(files)
    assert plan(shop) == action
    assert shop.host["KEY"] == "k"
    assert plan(shop, "--only URL") in ("add", "unchanged")


def test_push_works_without_a_local_or_other_profiles_dotenv_file(shop):
    shop.declare("KEY = {}", DOTENV.replace('".env",', '".env", ".env.production.local", ".env.staging",'))
    assert plan(shop) == "add"


def test_push_reports_an_inherited_value_as_inherited_even_if_a_dotenv_file_is_missing(shop):
    shop.store(DEVELOPMENT, key="development")
    shop.delete("key")
    write_files(NO_PRODUCTION)
    assert shop.push() == {"KEY": "inherited", "URL": "inherited"}


def test_push_skips_a_value_built_from_a_default_if_the_profiles_dotenv_file_is_missing(shop, tmp_path):
    shop.declare('KEY = {}\nPART = { secret = false, default = "local" }\nURL = { compose = "${KEY}@${PART}" }', DOTENV)
    write_files({".env": "", **NO_PRODUCTION})
    assert plan(shop) == "missing"
    assert plan(shop, "--only URL") == "add"
    shop.store(key="new")
    assert plan(shop) == "missing"
    write_files({".env.production": ""})
    shop.edit_record(root=str(tmp_path / "gone"), repository=None)
    assert plan(shop) == "update"


@pytest.mark.parametrize(
    ("files", "action"),
    [
        (EDITED, "update"),
        (NO_PRODUCTION, "missing"),
        ({".env": None}, "missing"),
        ({".env.example": FILES[".env"], ".env.production": FILES[".env"]}, "missing"),
        ({".env": "HOST=local\nURL=${KYE}@${HOST}\n"}, "missing"),
        ({".env": "HOST=local\nURL=${KEY}@${PORT:-80}\n"}, "inherited"),
        ({".env": "HOST=local\nURL=${HOST}\n"}, "delete"),
        ({".env": "HOST=local\n"}, "delete"),
        (dict.fromkeys((".env", ".env.example"), "URL=${KEY}/${HOST}\n"), "inherited"),
    ],
)
def test_lost_dotenv_file_or_typo_is_planned_as_missing_not_update(shop, files, action):
    shop.push()
    write_files(files)
    assert plan(shop) == action


def test_push_plans_a_variable_as_missing_if_its_dotenv_line_has_a_mistyped_reference(shop):
    shop.declare("KEY = {}\nURL = {}", DOTENV)
    shop.push()
    write_files({".env": "URL=${KYE}@${HOST}\n"})
    assert plan(shop) == "missing"


def test_push_does_not_require_a_dotenv_file_that_was_also_missing_at_the_last_push(shop):
    write_files(NO_PRODUCTION)
    shop.push("--only URL")
    write_files({".env": f"HOST=new\n{LINE}"})
    assert plan(shop) == "inherited"
    assert plan(shop, "--only URL") == "update"


@pytest.mark.parametrize(
    ("change", "action"), [("line", "older"), ("removed", "older"), ("secret", "update"), ("stored", "update")]
)
def test_push_skips_edited_or_removed_dotenv_lines_that_another_checkout_pushed(shop, tmp_path, change, action):
    shop.push()
    move_lines(shop, tmp_path)
    write_files({"line": EDITED, "secret": {}}.get(change, {".env": ""}))
    shop.store(key="new", url="stored")
    if change == "stored":
        shop.declare("KEY = {}\nURL = {}", DOTENV)
    assert plan(shop) == action


@pytest.mark.parametrize("change", ["composed", "inherited"])
def test_composed_or_inherited_value_does_not_replace_a_dotenv_line_pushed_by_another_checkout(shop, tmp_path, change):
    shop.push()
    move_lines(shop, tmp_path)
    write_files({".env": ""})
    shop.store(DEVELOPMENT, url="development")
    shop.declare("KEY = {}\nURL = " + ('{ compose = "a:${KEY}" }' if change == "composed" else "{}"), DOTENV)
    assert plan(shop) == "older"


@pytest.mark.parametrize(("folder", "action"), [(".", "older"), ("gone", "update")])
@pytest.mark.parametrize("value", ["k", "new"])
def test_push_skips_edits_to_dotenv_lines_while_the_checkout_that_pushed_them_exists(
    shop, tmp_path, folder, action, value
):
    shop.push()
    move_lines(shop, tmp_path / folder)
    shop.store(key=value)
    shop.push()
    write_files(EDITED)
    assert plan(shop) == action


def test_pushing_an_equal_value_does_not_take_over_another_checkouts_dotenv_lines(shop, tmp_path):
    shop.push()
    move_lines(shop, tmp_path)
    write_files({".env": "URL=${KEY}@live\n"})
    assert plan(shop) == "unchanged"
    write_files({".env": "URL=${KEY}@new\n"})
    assert plan(shop) == "older"
    assert plan(shop, "--only URL --force") == "update"
    write_files(FILES | {".env.production": "HOST=third\n"})
    assert plan(shop, "--only URL") == "update"


def test_push_skips_new_dotenv_lines_if_another_checkout_pushed_the_existing_ones(shop, tmp_path):
    shop.push()
    move_lines(shop, tmp_path)
    shop.declare("KEY = {}\nMAIL = {}", DOTENV)
    shop.store(mail="m")
    write_files({".env.production": "HOST=live\nOTHER=a:${KEY}\nMORE=b:${KEY}\n"})
    assert shop.push(status=22) == {
        "KEY": "unchanged",
        "URL": "unchanged",
        "MAIL": "add",
        "OTHER": "older",
        "MORE": "older",
    }
    shop.push("--only OTHER")
    assert shop.push()["MORE"] == "add"


@pytest.mark.parametrize(
    ("files", "is_other", "action"),
    [(EDITED, False, "update"), (EDITED, True, "older"), (NO_PRODUCTION, False, "missing")],
)
def test_if_the_push_record_has_no_dotenv_lines_only_the_last_checkout_to_push_may_edit_them(
    shop, tmp_path, files, is_other, action
):
    shop.push()
    drop_lines(shop)
    if is_other:
        shop.edit_record(root=str(tmp_path / "gone"), repository=None)
    write_files(files)
    shop.store(key="new")
    assert (plan(shop), shop.host["KEY"]) == (action, "new")
    assert plan(shop) == ("unchanged" if action == "update" else action)


def test_push_records_dotenv_lines_even_if_no_value_changed(shop):
    shop.push()
    drop_lines(shop)
    shop.push()
    write_files({".env": "URL=${KEY}@live\n"})
    shop.push()
    secrets = shop.records[0].secrets
    assert (secrets["KEY"].lines, list(secrets["URL"].lines.fingerprints)) == (None, ["URL"])
    write_files({".env": None})
    assert plan(shop) == "missing"


@pytest.mark.parametrize("table", [DOTENV, DOTENV.replace(', ".env.production"', "")], ids=["imported", "only loaded"])
def test_push_does_not_revert_a_value_built_from_a_newer_branchs_dotenv_lines(shop, monkeypatch, table):
    shop.declare("KEY = {}", table)
    shop.git("init -b main")
    shop.git("add -A")
    shop.git("commit -m first")
    shop.git("branch old")
    write_files(EDITED)
    shop.push()
    shop.git("commit -am second")
    shop.git("switch old")
    assert plan(shop) == "older"
    with monkeypatch.context() as patch:
        patch.setattr(pushed_lines, "may_be_planted", lambda *_: True)
        assert plan(shop, "--dry-run") == "update"
    write_files(EDITED | {".env": f"HOST=local\n{LINE.replace('@', '/')}"})
    assert plan(shop, "--dry-run") == "update"
    shop.git("commit -am third")
    write_files(FILES)
    assert plan(shop) == "update"


def test_url_set_manually_on_the_host_is_overwritten_only_with_force(shop):
    shop.host["URL"] = "by hand"
    assert (shop.push(), shop.host) == ({"KEY": "add", "URL": "exists"}, {"KEY": "k", "URL": "by hand"})
    assert "URL" in shop.records[0].skipped  # so a rotation still names the host
    shop.push("--only URL", status=22)
    shop.push("--only URL --force")
    shop.host["URL"] = "by hand"
    shop.push(status=22)


@pytest.mark.parametrize(
    ("lines", "production", "action"),
    [
        (f"HOST=localhost\n{LINE}", "", "inherited"),
        ("URL=${KEY}@127.0.0.1:5432\n", "", "inherited"),
        ("URL=${KEY}@${HOST:-localhost}\n", "", "inherited"),
        ("URL=${KEY}@${HOST:-localhost}\n", "HOST=live\n", "add"),
        ("HOST=localhost\nNAME=shop\nURL=${KEY}@${HOST}/${NAME}\n", "HOST=live\n", "add"),
        (f"HOST=live\n{LINE}", "HOST=localhost\n", "add"),
    ],
)
def test_first_push_skips_an_untracked_line_only_if_it_names_this_computer(shop, lines, production, action):
    write_files({".env": lines, ".env.production": production})
    assert plan(shop) == action
    shop.push("--only URL")
    assert "URL" in shop.host


def test_a_rotation_s_choice_of_names_does_not_send_an_untracked_line(shop, monkeypatch):
    write_files({".env": f"HOST=localhost\n{LINE}", ".env.production": ""})
    monkeypatch.setattr(push_command, "PushRequest", partial(PushRequest, is_rotation=True))
    assert plan(shop, "--only URL") == "inherited"
