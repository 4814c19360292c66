"""Which dotenv lines `set` and `setup` point at a stored value, and which they keep."""

import os
import re
from contextlib import closing

import pytest

from factorywager.flow import Deadline
from factorywager.flow.blocking import run
from factorywager.model.home import state_directory
from factorywager.project.dotenv.editing.linking import is_fresh, plan_blanks, plan_copies
from factorywager.project.dotenv.syntax.header import HEADER
from factorywager.project.manifest_file import ManifestChange
from factorywager.system.files.descriptor import DEFAULT_FILE_ERRORS
from factorywager.system.files.lock import FileLock
from factorywager.system.terminal.prompts import Prompts
from project.dotenv.checkout import NEXT, PRODUCTION, PYTHON
from rules.changed_values import NEW, list_warnings
from rules.guards.linked_lines import DECLARED, LINK, OTHER, OTHER_LINK, open_layout, read

pytestmark = pytest.mark.external

REFERENCE = "KEY=${FW_KEY}"
DISABLED = "KEY=dev # disabled"


def list_files(shop, *names):
    """Make these the imported files."""
    path = shop.root / "factorywager.toml"
    path.write_text(re.sub(r"files = .*", f"files = {list(names)}", path.read_text()))


def track(user, *names):
    user.shell(f"rm -rf .git; git init -q; git add {' '.join(names)}; git commit -qm Add")


def move_outside(shop, name):
    """Leave a link to a file outside the repository."""
    path = shop.root / name
    path.symlink_to(path.rename(shop.root.parent / name))


@pytest.mark.parametrize(
    ("before", "loaders", "after"),
    [
        ("KEY=", "", LINK),
        ("KEY=your-key-here", "", LINK),
        ("PORT=1", "", f"PORT=1\n{LINK}"),
        ("KEY=", "dotenv-values", REFERENCE),
        ("KEY=", f"{PYTHON} turbo", "KEY=${TURBO_FW_KEY}"),
        ("URL=db/${KEY}", PYTHON, f"{REFERENCE}\nURL=db/${{KEY}}"),
        ("KEY=dev # reference", PYTHON, REFERENCE),
    ],
)
def test_set_writes_a_placeholder_for_a_blank_dotenv_line_except_in_a_dry_run(ada, shop, before, loaders, after):
    shop.add({".env": before}, loaders, declare=DECLARED)
    raw = (shop.root / ".env").read_bytes()
    ada.fw("set KEY --dry-run", stdin=NEW)
    assert (shop.root / ".env").read_bytes() == raw
    assert list_warnings(ada.fw("set KEY", stdin=NEW)) == []
    assert read(shop) == after


def test_set_dry_run_keeps_a_blank_dotenv_line_even_if_a_value_is_already_stored(ada, shop):
    shop.add({".env": "KEY="}, declare=DECLARED)
    shop.store("shop/key", "old")
    assert list_warnings(ada.fw("set KEY --dry-run", stdin=NEW)) == []
    assert read(shop) == "KEY="


@pytest.mark.parametrize(
    "files",
    [
        {".env": "KEY=typed"},
        {".env.example": "KEY=${A}", ".env": "KEY=${A}"},
        {".env": DISABLED},
        {".env": "KEY=dev # comment", ".env.local": "KEY=typed"},
        {".env": "KEY=dev # comment", ".env.local": "KEY="},
    ],
    ids=["typed", "built", "disabled", "local", "blank local"],
)
def test_set_keeps_a_line_that_the_user_wrote_and_warns(ada, shop, files):
    shop.add(files, PYTHON, declare=DECLARED)
    before = [read(shop, name) for name in files]
    (warning,) = list_warnings(ada.fw("set KEY", stdin=NEW))
    assert f"{list(files)[-1]}:" in warning
    assert [read(shop, name) for name in files] == before


@pytest.mark.parametrize("line", ["KEY=typed", DISABLED])
def test_set_replaces_a_hand_written_dotenv_line_only_if_the_prompt_is_answered_yes(ada, shop, line):
    shop.add({".env": line}, declare=DECLARED)
    before = read(shop)
    for answer, options in (("yes", "--yes"), ("no", "")):
        ada.sit_at_terminal(answer)
        ada.fw(f"set KEY {options}", stdin=NEW)
        assert read(shop) == before
    ada.sit_at_terminal("yes")
    assert list_warnings(ada.fw("set KEY", stdin=NEW)) == []
    assert read(shop) == LINK


@pytest.mark.parametrize(
    ("files", "line", "count"),
    [
        ({".env": "KEY=typed"}, "setup", 1),
        ({".env": LINK, ".env.local": "KEY=typed"}, "set KEY", 0),
        ({}, "set KEY", 0),
    ],
)
def test_set_and_setup_prompt_only_about_a_dotenv_line_that_they_can_replace(ada, shop, files, line, count):
    shop.add(files or {".env": "PORT=1"}, "dotenv-values", declare=DECLARED, is_set_up=line != "setup")
    shop.store("shop/key", NEW)
    ada.sit_at_terminal("no")
    ada.fw(line, stdin=NEW)
    assert sum("KEY" in question for question in ada.questions) == count


def test_set_keeps_a_dotenv_line_that_is_edited_during_the_confirmation_prompt(ada, shop, monkeypatch):
    def edit_and_agree(*_, default):
        file = shop.root / ".env"
        file.write_text(file.read_text().replace("typed", "edited"))
        return "yes"

    shop.add({".env": "KEY=typed"}, declare=DECLARED)
    ada.sit_at_terminal()
    monkeypatch.setattr(Prompts, "choose_answer", edit_and_agree)
    assert "KEY was edited in .env meanwhile" in ada.fw("set KEY", stdin=NEW).err
    assert read(shop) == "KEY=edited"


def test_set_edits_no_dotenv_file_in_a_checkout_that_was_not_set_up(ada, shop):
    shop.add({".env": "KEY=\nA=changeme"}, declare=DECLARED | {"B": ""}, is_set_up=False)
    for name in ("KEY", "B"):
        ada.fw(f"set {name}", stdin=NEW)
    assert read(shop) == "KEY=\nA=changeme"


def test_set_adds_no_dotenv_line_for_a_secret_that_only_fw_get_delivers(ada, shop):
    shop.add({".env": "PORT=1"}, "dotenv-values", declare={"KEY": 'deliver = "get"'})
    assert list_warnings(ada.fw("set KEY", stdin=NEW)) == []
    assert read(shop) == "PORT=1"


def test_a_line_goes_only_to_the_file_of_its_profile(ada, shop):
    staging = PRODUCTION.replace("production", "staging")
    shop.add({".env": "KEY=", ".env.production": OTHER}, declare=DECLARED | {"B": ""}, toml=staging)
    for name in ("KEY", "B"):
        ada.fw(f"set {name} --profile staging", stdin=NEW)
    ada.fw("set fw://shop/key", stdin=NEW, env={"FACTORYWAGER_PROFILE": "production"})
    assert read(shop, ".env.production") == "# A=fw://shop/production/a"
    ada.fw("set KEY --profile production", stdin=NEW)
    assert (read(shop), read(shop, ".env.production").split()[-1]) == ("KEY=", "KEY=fw://shop%2Fproduction/key")


@pytest.mark.parametrize("profile", ["staging", "production"])
def test_set_in_a_profile_without_inherits_edits_only_that_profiles_dotenv_file(ada, shop, profile):
    shop.add({".env": OTHER, ".env.production": OTHER}, declare=DECLARED, toml="[profiles.staging]")
    manifest = shop.root / "factorywager.toml"
    manifest.write_text(manifest.read_text().replace('inherits = ["default"]', ""))
    ada.fw(f"set KEY --profile {profile}", stdin=NEW)
    assert read(shop) == OTHER_LINK
    assert ("KEY=" in read(shop, ".env.production")) == (profile == "production")


@pytest.mark.parametrize(("line", "after"), [("PORT=1", "KEY=\nPORT=1"), (OTHER, f"{LINK}\n{OTHER_LINK}")])
def test_set_edits_a_git_tracked_dotenv_file_only_if_it_already_has_placeholders(ada, shop, line, after):
    shop.add({".env": f"KEY=\n{line}"}, declare=DECLARED)
    track(ada, ".env")
    assert bool(list_warnings(ada.fw("set KEY", stdin=NEW))) == (LINK not in after)
    assert read(shop) == after


@pytest.mark.parametrize("default", ["KEY=", "KEY=default"])
def test_set_writes_the_placeholder_to_env_local_if_git_tracks_the_default_in_dotenv(ada, shop, default):
    shop.add({".env": default, ".env.local": OTHER}, declare=DECLARED)
    track(ada, ".env")
    assert list_warnings(ada.fw("set KEY", stdin=NEW)) == []
    assert (read(shop), read(shop, ".env.local")) == (default, f"{OTHER_LINK}\n{LINK}")


@pytest.mark.parametrize("is_tracked", [False, True])
def test_a_tracked_default_is_not_offered_for_replacement(ada, shop, is_tracked):
    shop.add({".env": "KEY=typed"}, declare=DECLARED)
    if is_tracked:
        track(ada, ".env")
    ada.sit_at_terminal("yes")
    ada.fw("set KEY", stdin=NEW)
    was_asked = any("Discard that value" in question for question in ada.questions)
    assert was_asked == (not is_tracked)
    assert read(shop) == ("KEY=typed" if is_tracked else LINK)


@pytest.mark.parametrize("answer", ["no", "yes"])
def test_setup_overrides_a_stale_tracked_line_in_env_local_only_after_yes(ada, shop, answer):
    shop.add({".env": "KEY=old # shadowed reference", ".env.local": "KEY=dev # reference"}, NEXT)
    track(ada, ".env")
    shop.write({".env.local": "PORT=1"})
    before = read(shop)
    ada.sit_at_terminal(answer)
    ada.fw("setup")
    assert read(shop) == before
    assert ("KEY=" in read(shop, ".env.local")) == (answer == "yes")


def test_set_writes_a_placeholder_in_the_variables_existing_file_and_creates_no_env_local(ada, shop):
    shop.add({".env": "KEY=", ".env.local": OTHER}, declare=DECLARED | {"B": "required = false"})
    ada.fw("set KEY", stdin=NEW)
    assert (read(shop), read(shop, ".env.local")) == (LINK, OTHER_LINK)
    (shop.root / ".env.local").unlink()
    ada.fw("set B", stdin=NEW)
    assert read(shop) == f"{LINK}\n# B=fw://shop/b"
    assert (shop.root / ".env.local").exists() is False


def test_setup_adds_no_duplicate_placeholder_and_creates_no_comment_only_dotenv_file(ada, shop):
    shop.add({".env": "KEY=dev # comment", ".env.local": "B= # deleted"})
    track(ada, ".env")
    shop.store("shop/b", NEW)
    ada.fw("setup")
    assert read(shop, ".env.local") == "# B=fw://shop/b"
    ada.shell("rm .env .env.local")
    ada.fw("setup")
    assert list(shop.root.glob(".env*")) == []


def test_set_of_a_root_secret_in_a_monorepo_app_edits_only_the_root_dotenv_file(ada, shop):
    shop.add({".env": "PORT=1"}, members=["web"], declare=DECLARED)
    shop.add({".env": "PORT=2"}, folder="web")
    ada.directory = shop.root / "web"
    ada.fw("set KEY", stdin=NEW)
    assert (read(shop), read(shop, "web/.env")) == (f"PORT=1\n{LINK}", "PORT=2")


def test_a_file_outside_the_repository_is_never_edited(ada, shop):
    shop.add({".env": f"KEY=\n{OTHER}"}, declare=DECLARED)
    move_outside(shop, ".env")
    for line in ("set KEY", "setup KEY", "secret move A B", "delete B --undeclare"):
        ada.fw(line, stdin=NEW)
        assert read(shop) == f"KEY=\n{OTHER_LINK}", line


def test_a_utf16_file_is_left_as_it_is_with_a_warning(ada, shop):
    shop.add({".env": f"KEY=\n{OTHER}"}, declare=DECLARED)
    path = shop.root / ".env"
    path.write_text(path.read_text(), "utf-16")
    before = path.read_bytes()
    for line in ("set KEY", "delete A --undeclare"):
        assert "UTF-8" in list_warnings(ada.fw(line, stdin=NEW))[0]
        assert path.read_bytes() == before


def test_set_writes_a_line_that_requires_fw_run_if_compose_has_a_default_for_the_secret(ada, shop):
    shop.write({"compose.yaml": "services:\n  db:\n    environment:\n      KEY: ${KEY:-postgres}"})
    shop.add({".env": "KEY="}, "compose", declare=DECLARED)
    ada.fw("set KEY", stdin=NEW)
    assert read(shop) == REFERENCE + "${FW_RUN?start with fw run}"


def test_set_in_a_monorepo_app_adds_a_reference_only_to_that_apps_dotenv_file(ada, shop):
    shop.add({}, members=["web", "api"])
    for folder in ("api", "web"):
        shop.add({".env": "PORT=1"}, "dotenv", folder=folder, declare=DECLARED if folder == "web" else None)
    ada.directory = shop.root / "web"
    ada.fw("set KEY", stdin=NEW)
    assert (read(shop, "web/.env"), read(shop, "api/.env")) == (f"PORT=1\n{REFERENCE}", "PORT=1")


@pytest.mark.parametrize(
    ("loader", "value", "is_outside", "after"),
    [
        (NEXT, "dev", False, REFERENCE),
        (f"{NEXT} turbo", "dev", False, "KEY=${TURBO_FW_KEY}"),
        (NEXT, "pa$&word", False, LINK),
        (NEXT, "dev", True, LINK),
        (PYTHON, "dev", False, LINK),
    ],
)
def test_a_profile_s_new_secret_turns_the_base_comment_into_a_reference(ada, shop, loader, value, is_outside, after):
    shop.add({".env": f"KEY={value} # comment", ".env.production": OTHER}, loader)
    if is_outside:
        move_outside(shop, ".env")
    ada.fw("set KEY --profile production", stdin=NEW)
    assert read(shop) == after


def test_set_in_a_profile_keeps_the_plain_value_in_the_base_dotenv_file(ada, shop):
    shop.add({".env": "KEY=typed", ".env.production": OTHER}, NEXT, declare=DECLARED)
    ada.fw("set KEY --profile production", stdin=NEW)
    assert read(shop) == "KEY=typed"


@pytest.mark.parametrize(("value", "after"), [(NEW, REFERENCE), ("pa$&word", LINK)])
def test_set_writes_a_placeholder_comment_if_expanding_a_reference_would_alter_the_value(ada, shop, value, after):
    shop.add({".env": "KEY=", ".env.test": "KEY=test"}, NEXT, declare=DECLARED)
    ada.fw("set KEY", stdin=value)
    assert read(shop) == after


@pytest.mark.parametrize(
    ("before", "line", "after"),
    [
        ("KEY=\nB=changeme", "setup", f"{LINK}\n# B=fw://shop/b"),
        ("KEY=typed\nB=", "setup", "KEY=typed\n# B=fw://shop/b"),
        (f"KEY=\nB=\n{OTHER}", "setup", f"KEY=\nB=\n{OTHER_LINK}"),
        (f"KEY=\nB=\n{OTHER}", "setup KEY", f"{LINK}\nB=\n{OTHER_LINK}"),
        (f"{DISABLED}\nB=", "setup", f"# {LINK}\nB="),
        (f"{DISABLED}\nB=", "setup KEY", f"{LINK}\nB="),
        ("KEY=typed\nB=", "setup KEY", "KEY=typed\n# B=fw://shop/b"),
    ],
)
def test_setup_replaces_sample_values_only_in_a_fresh_example_copy_or_for_a_named_variable(
    ada, shop, before, line, after
):
    shop.add({".env": before}, declare=DECLARED | {"B": "required = false"}, is_set_up=False)
    for entry in ("shop/key", "shop/b"):
        shop.store(entry, NEW)
    ada.fw(line)
    assert read(shop) == after


def test_is_fresh_is_false_if_a_file_has_any_line_written_by_import(shop):
    for text in ("KEY=", "KEY=dev # comment", "KEY=dev # reference", DISABLED, HEADER[0]):
        shop.add({".env": text}, is_set_up=False)
        assert is_fresh(open_layout(shop).imported[0]) == (text == "KEY="), text


def test_plan_copies_copies_the_example_only_to_a_missing_dotenv_file(shop):
    def list_copies():
        return [change.path.removeprefix(f"{shop.root}/") for _, change in plan_copies(open_layout(shop))]

    shop.add({".env": "KEY=typed", ".env.example": "KEY="}, toml=PRODUCTION)
    assert list_copies() == []
    list_files(shop, ".env.local")
    assert list_copies() == []  # the sample would override .env
    (shop.root / ".env").unlink()
    assert list_copies() == [".env.local"]
    list_files(shop, ".env", ".env.local", ".env.production", "../.env")
    shop.write({".env.production.example": "KEY="})
    (shop.root.parent / ".env.example").symlink_to(shop.root / ".env.example")
    assert list_copies() == [".env"]
    move_outside(shop, ".env.production.example")
    (shop.root / ".env.example").unlink()
    (shop.root / ".env.example").symlink_to(shop.root.parent / ".env.production.example")
    assert list_copies() == []


def test_plan_blanks_adds_an_empty_line_only_to_an_untracked_file_that_lacks_it(ada, shop):
    def plan(*names):
        planned = run(plan_blanks(open_layout(shop), names, Deadline(60)))
        return planned and planned.after

    shop.add({".env": ""}, declare=DECLARED | {"A": ""})
    for before, after in ((b"A=typed", b"A=typed\nKEY=\n"), (b"A=typed\r\n", b"A=typed\r\nKEY=\r\n")):
        (shop.root / ".env").write_bytes(before)
        assert (plan("A", "KEY", "UNDECLARED"), plan("A")) == (after, None)
    track(ada, ".env")
    assert plan("KEY") is None
    move_outside(shop, ".env")
    assert plan("KEY") is None


@pytest.mark.parametrize("line", ["set KEY", "delete A --undeclare"])
def test_the_manifest_and_the_file_change_under_a_lock(ada, shop, monkeypatch, line):
    def write(change, **options):
        with closing(FileLock(os.path.join(state_directory(), "dotenv.lock"), DEFAULT_FILE_ERRORS)) as lock:
            is_locked[os.path.basename(change.path)] = not lock.try_acquire()
        original(change, **options)

    original, is_locked = ManifestChange.write, {}
    shop.add({".env": OTHER_LINK}, PYTHON, declare={"A": "required = false"})
    monkeypatch.setattr(ManifestChange, "write", write)
    ada.fw(line, stdin=NEW)
    assert is_locked == {"factorywager.toml": True, ".env": True}


@pytest.mark.parametrize("killed_at", [".env", "factorywager.toml"])
def test_an_interrupted_delete_undeclare_can_be_repeated(ada, shop, monkeypatch, killed_at):
    def write(change, *, dry_run=False):
        if not dry_run and change.path.endswith(killed_at):
            raise KeyboardInterrupt
        original(change, dry_run=dry_run)

    original = ManifestChange.write
    shop.add({".env": f"{LINK}\nPORT=80"}, PYTHON, declare=DECLARED)
    with monkeypatch.context() as patch:
        patch.setattr(ManifestChange, "write", write)
        ada.fw("delete KEY --undeclare", status=130)
    ada.fw("delete KEY --undeclare")
    assert read(shop) == "PORT=80"
    assert "KEY" not in (shop.root / "factorywager.toml").read_text()
