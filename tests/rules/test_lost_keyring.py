"""GNOME Keyring loses its files, as after a forgotten login password. The user follows only what `fw` prints."""

import re
import shutil
import sys

import pytest

from harness.terminal import Terminal
from rules.user import User

pytestmark = pytest.mark.external

DEVELOPMENT = {"API_TOKEN": "dev-7Qx2Lm9Kp4Zr", "SESSION_SECRET": "dev-5Hd1cV82nPq6"}
PRODUCTION = {"API_TOKEN": "live-3Rt8Zw5Nc1Yb", "SESSION_SECRET": "live-9Sd4cX15kLm4"}
PASSPHRASE = "made-up words of a long phrase"
PRINT = "-- printenv API_TOKEN SESSION_SECRET"
IMPORT_BLOG = "mkdir ../blog; cd ../blog; echo MAIL_TOKEN=made-up-8Rc3bY04nPq5 > .env; fw import"
LOST = "not the one that .env.production refers to"


@pytest.fixture
def ada(keyring, tmp_path):
    keyring.start()
    user = User(tmp_path / "ada", keyring.bus)
    user.directory = user.home / "shop"
    user.directory.mkdir()
    for file, values in {
        ".env": DEVELOPMENT | {"API_TOKEN": "old-1Uw4dY26nRb2"},
        ".env.production": PRODUCTION,
    }.items():
        (user.directory / file).write_text("".join(f"{name}={value}\n" for name, value in values.items()))
    user.shell("git init -q; echo '.env*' > .gitignore; echo python-dotenv > requirements.txt")
    imported = user.fw("import .env .env.production")
    assert "fw store backup FILE" in imported.output
    user.fw("team init ada")
    user.fw("set API_TOKEN --expires 900d", stdin=DEVELOPMENT["API_TOKEN"])
    return user


def reset(keyring):
    """Return the folder with the old files."""
    keyring.kill()
    folder = keyring.bus.home / ".local/share/keyrings"
    old = folder.rename(folder.with_name("old-keyrings"))
    keyring.start()
    return old


def converse(user, line, *steps):
    """Run a command at a terminal. Each step is a text to wait for, and the answer."""
    terminal = Terminal([sys.executable, "-m", "factorywager", *line.split()], env=user.env, directory=user.directory)
    for question, answer in steps:
        terminal.expect(question)
        terminal.type(f"{answer}\n")
    assert terminal.end() == 0, terminal.screen
    return terminal.screen


def enter_values(user, message, values):
    line = re.search(r"`fw (setup.*?)`", message)[1]
    return converse(user, line, *((f"Value for {name}", value) for name, value in values.items()))


def assert_right_and_quiet(user):
    for option, values in {"": DEVELOPMENT, "--profile production": PRODUCTION}.items():
        done = user.fw(f"run {option} {PRINT}")
        assert (done.text.split(), done.err) == ([*values.values()], "")


def read_records(user):
    return {path: path.read_bytes() for path in user.home.rglob("vault-*.db")}


def test_store_restore_recovers_all_profiles_and_team_access_after_a_keyring_reset(ada, keyring):
    ada.fw("team push API_TOKEN --yes")
    assert "fw store backup FILE" in ada.fw("status").err
    converse(ada, "store backup ../saved.age", ("assphrase", PASSPHRASE), ("again", PASSPHRASE))
    assert "fw store backup" not in ada.fw("status").err
    records = read_records(ada)
    reset(keyring)

    assert "run `fw store restore FILE`" in ada.fw(f"run {PRINT}", status=3).err
    screen = converse(ada, "store restore ../saved.age", ("assphrase", PASSPHRASE))
    assert "warning" not in screen
    assert_right_and_quiet(ada)
    assert ada.fw("get API_TOKEN --store team").text.strip() == DEVELOPMENT["API_TOKEN"]
    assert ada.fw("get API_TOKEN --version 1").text.strip() == "old-1Uw4dY26nRb2"
    assert records.keys() == read_records(ada).keys()  # the backup has their keys


def test_a_late_restore_keeps_the_records_that_were_made_since_the_reset(ada, keyring):
    ada.shell("fw store backup ../saved/ --sheet > ../sheet")
    records = read_records(ada)
    reset(keyring)
    ada.shell(f"{IMPORT_BLOG}; printf one | fw set spare; printf two | fw set spare")
    assert "set aside" in ada.fw("doctor").text
    ada.fw("store restore ../saved --key ../sheet")
    assert records.items() < read_records(ada).items()
    assert ada.fw("get API_TOKEN --version 1").text.strip() == "old-1Uw4dY26nRb2"
    assert ada.shell("cd ../blog; fw get spare --version 1").strip() == "one"
    assert "8Rc3bY04nPq5" in ada.shell("cd ../blog; fw import --undo; cat .env")


def test_without_a_backup_every_lost_value_is_reported_and_asked_for(ada, keyring):
    ada.fw("push command --profile production --yes -- tee ../{name}")
    reset(keyring)
    start = ada.fw(f"run {PRINT}", status=3)
    assert [name in start.err for name in DEVELOPMENT] == [True, True], start.err
    enter_values(ada, start.err, DEVELOPMENT)

    for line in ("check", "export --secrets", "run"):
        done = ada.fw(f"{line} --profile production {PRINT if line == 'run' else ''}", status=3)
        assert done.output.count(LOST) == 2, done.output
    assert LOST in ada.start("python", "-c", "import factorywager; factorywager.load(profile='production')").err
    for report in (ada.fw("push --yes", status=22), ada.fw("status")):
        assert "fw set API_TOKEN --profile production" in report.output
        assert "delete" not in report.output
    assert (ada.home / "API_TOKEN").read_text() == PRODUCTION["API_TOKEN"]

    assert LOST not in enter_values(ada, done.err, PRODUCTION)
    assert_right_and_quiet(ada)


def test_import_undo_works_both_after_a_keyring_reset_and_once_the_old_keyring_is_back(ada, keyring):
    old = reset(keyring)
    ada.shell(IMPORT_BLOG)
    (first,) = ada.home.rglob("migrations/secret-service")
    moved = first.rename(ada.home / "moved")  # a gap in the numbers does not hide the new records
    assert "8Rc3bY04nPq5" in ada.shell("cd ../blog; fw import --undo; cat .env")
    moved.rename(first)

    keyring.kill()
    shutil.copytree(old, old.with_name("keyrings"), dirs_exist_ok=True)
    keyring.start()
    ada.fw("import --undo .env.production")
    assert PRODUCTION["API_TOKEN"] in (ada.directory / ".env.production").read_text()


def test_undo_keeps_the_migration_records_if_the_keyring_is_only_locked_or_unreachable(ada, keyring):
    records = read_records(ada)
    keyring.lock()
    ada.fw("import --undo", status=8)
    keyring.kill()
    assert "keyring" in ada.fw("import --undo", status=10).err
    assert read_records(ada) == records


def test_store_restore_and_status_report_a_newer_pushed_value_as_different_not_as_old(ada, keyring):
    ada.fw("push command --profile production --yes -- tee ../{name}")
    ada.shell("fw store backup ../saved/ --sheet > ../sheet")
    assert "the old value" in ada.fw("set API_TOKEN --profile production", stdin="newer-2Vx5eZ37mQa9").err
    ada.fw("push --yes")
    reset(keyring)
    for line in ("store restore ../saved --key ../sheet", "status"):
        assert "another value of API_TOKEN; if you have restored" in ada.fw(line).err


def test_a_team_key_that_was_created_too_early_can_be_replaced(ada, keyring):
    ada.shell("fw team push API_TOKEN --yes; fw store backup ../saved/ --sheet > ../sheet")
    reset(keyring)
    ada.fw("team key")
    restore = "store restore ../saved --key ../sheet"
    ada.fw(re.search(r"`fw (delete .*?)`", ada.fw(restore).err)[1])
    ada.fw(restore)
    assert ada.fw("get API_TOKEN --store team").text.strip() == DEVELOPMENT["API_TOKEN"]


def test_a_sole_member_without_a_backup_starts_a_new_team(ada, keyring):
    ada.shell("fw team push API_TOKEN --yes; git add -A; git commit -qm Share")
    reset(keyring)
    start = ada.fw(f"run {PRINT}", status=3)
    assert [name in start.err for name in DEVELOPMENT] == [True, True], start.err
    ada.shell("git rm -q factorywager.team; git commit -qm Delete; fw team init ada --force")
    enter_values(ada, ada.fw(f"run {PRINT}", status=3).err, DEVELOPMENT)
    enter_values(ada, ada.fw(f"run --profile production {PRINT}", status=3).err, PRODUCTION)
    assert_right_and_quiet(ada)
