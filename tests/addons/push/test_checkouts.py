"""Dotenv files belong to a checkout, so only the one that pushed their lines may change them on a host."""

import json
import re
import shlex
import shutil

import pytest

from .project import LIVE, MAIL, NEW, SESSION, VERCEL

pytestmark = [pytest.mark.external, pytest.mark.long]

LINE = "DATABASE_URL=postgres://app:${DB_PASSWORD}@${DB_HOST}/shop\n"
EXAMPLE = f"DB_HOST=localhost\n{LINE}"
URL = f"postgres://app:{MAIL}@db.example/shop"


@pytest.fixture
def built(empty):
    (empty.root / ".env").write_text(f"DB_PASSWORD={SESSION}\n{EXAMPLE}")
    (empty.root / ".env.production").write_text(f"DB_HOST=db.example\nDB_PASSWORD={MAIL}\n")
    empty.fw("import .env .env.production")
    (empty.root / ".env.example").write_text(EXAMPLE)
    (empty.root / ".gitignore").write_text(".env\n.env.production\n")
    empty.git("init -b main")
    empty.git("add -A")
    empty.git("commit -m import")
    return empty


def _edit(path, old, new):
    assert old in path.read_text()
    path.write_text(path.read_text().replace(old, new))


def _follow(shop, output, stdin=""):
    hint = re.search("`fw ([^`]+)`", " ".join(output.split()))[1]
    return shop.fw("", *shlex.split(hint), "--yes", stdin=stdin).output


def _assert_held(shop, reason):
    assert shop.plan("--yes --prune --force", status=22)["DATABASE_URL"] == reason
    status = shop.fw("status").unwrapped
    assert "was not checked for DATABASE_URL" in status
    assert "old value" not in status
    assert "no longer gets" not in status


def test_push_from_a_second_worktree_updates_stored_secrets_but_not_edited_dotenv_lines(built):
    built.fw(f"push {VERCEL}")
    built.git("worktree add ../second")
    second = built.directory = built.root.with_name("second")
    _assert_held(built, "missing")
    for name in (".env", ".env.production"):
        shutil.copy(second / ".env.example", second / name)
        _assert_held(built, "missing")
    shutil.copy(built.root / ".env.production", second)
    _edit(second / ".env.production", "db.example", "old.example")
    _assert_held(built, "older")
    assert built.values["DATABASE_URL"] == URL

    _edit(second / ".env.production", "old.example", "db.example")
    built.fw("set DB_PASSWORD --profile production", stdin=NEW)
    built.fw("push --yes")
    built.directory = built.root
    _edit(built.root / ".env.production", "db.example", "new.example")
    built.fw("push --yes")
    assert built.values["DATABASE_URL"] == f"postgres://app:{NEW}@new.example/shop"

    built.directory = second
    assert "--only DATABASE_URL --force" in built.fw("push --yes", status=22).output
    built.fw("push --yes --only DATABASE_URL --force")
    assert built.values["DATABASE_URL"] == f"postgres://app:{NEW}@db.example/shop"
    (target,) = json.loads(built.record.read_text())["targets"]
    assert list(target["secrets"]["DATABASE_URL"]) == ["fingerprint", "stamp", "origin"]  # all that 1.5.0 accepts


def test_first_push_skips_a_composed_url_if_the_profiles_dotenv_file_is_missing(built):
    (built.root / ".env.production").unlink()
    assert built.plan(VERCEL, status=22) == {"DB_PASSWORD": "add", "DATABASE_URL": "missing"}
    shutil.copy(built.root / ".env.example", built.root / ".env.production")
    assert built.plan(VERCEL, status=22)["DATABASE_URL"] == "missing"
    assert built.plan(f"{VERCEL} --only DATABASE_URL") == {"DATABASE_URL": "add"}
    built.fw("set DB_PASSWORD --profile production", stdin=NEW)
    assert set(built.plan("--yes").values()) == {"update"}


def test_stored_secrets_need_no_dotenv_file(shop):
    for name in (".env", ".env.production"):
        (shop.root / name).unlink()
    shop.fw(f"push {VERCEL}")
    shop.fw("set STRIPE_SECRET_KEY --profile production", stdin=NEW)
    shop.fw("delete MAIL_PASSWORD --undeclare --profile production")
    shop.fw("push --yes --prune")
    assert shop.values == {"STRIPE_SECRET_KEY": NEW}


def test_moved_dotenv_file_or_typo_does_not_prune_the_variable(built):
    built.fw(f"push {VERCEL}")
    file = built.root / ".env"
    moved = file.rename(built.root / "moved")
    _assert_held(built, "missing")
    moved.rename(file)
    _edit(file, "${DB_PASSWORD}", "${DB_PASWORD}")
    _assert_held(built, "missing")
    _edit(file, LINE.replace("PASSWORD", "PASWORD"), "")
    assert built.plan("--yes --prune")["DATABASE_URL"] == "delete"


def test_push_from_an_older_branch_does_not_revert_values_built_from_newer_dotenv_lines(built):
    file = built.root / ".env.production"
    built.git("add -f .env.production")
    built.git("commit -m settings")
    built.git("branch old")
    line = "READ_URL=reader:${DB_PASSWORD}\n"
    file.write_text(file.read_text().replace("db.example", "new.example") + line)
    built.fw(f"push {VERCEL}")
    built.git("commit -am move")
    built.git("switch old")
    assert built.plan("--yes --prune", status=22) == {
        "DB_PASSWORD": "unchanged",
        "DATABASE_URL": "older",
        "READ_URL": "older",
    }
    assert "`git merge main`" in built.fw("status").unwrapped
    built.git("merge --squash main")
    built.git("commit -m squashed")
    _edit(file, "new.example", "")
    _edit(file, line, "")
    assert "DB_HOST is empty in .env.production:" in built.fw("push --yes --prune").output
    assert built.values == {"DB_PASSWORD": MAIL, "DATABASE_URL": URL.replace("db.example", "")}


def test_pushed_secret_outside_the_scope_is_reported_and_not_updated(pushed):
    manifest = pushed.root / "factorywager.toml"
    manifest.write_text(f'{manifest.read_text()}\n[scopes]\npay = ["STRIPE_SECRET_KEY"]\n')
    pushed.fw("set MAIL_PASSWORD --profile production", stdin=NEW)
    output = pushed.fw(f"push {VERCEL} --scope pay", status=22).output
    assert "outside the scope pay (delete it with --prune" in output
    assert "MAIL_PASSWORD, which it no longer gets" in pushed.fw("status").unwrapped
    assert pushed.plan("--prune --dry-run")["MAIL_PASSWORD"] == "delete"
    _follow(pushed, output)
    assert pushed.plan("--yes --prune") == {"STRIPE_SECRET_KEY": "unchanged"}
    assert pushed.values["MAIL_PASSWORD"] == MAIL


def test_forget_hint_for_a_command_target_affects_only_that_target(pushed):
    line = "push command --profile production --yes -- deploy {name}"
    pushed.fw(line)
    pushed.fw("delete MAIL_PASSWORD --undeclare --profile production")
    hint = re.search("`fw ([^`]+)`", pushed.fw(line, status=22).output)[1]
    pushed.fw("", *shlex.split(hint))
    targets = json.loads(pushed.record.read_text())["targets"]
    assert [each["host"] for each in targets if "MAIL_PASSWORD" in each["secrets"]] == ["vercel"]


def test_push_commands_suggested_after_a_value_changes_update_the_host(pushed):
    pushed.fw("push --yes --only SESSION_SECRET")
    _follow(pushed, pushed.fw("set SESSION_SECRET", stdin=NEW).output)
    assert pushed.values["SESSION_SECRET"] == NEW
    file = pushed.root / ".env.production"
    file.write_text(re.sub("(?m)^.*MAIL_PASSWORD=.*$", f"MAIL_PASSWORD={LIVE}", file.read_text()))
    _follow(pushed, pushed.fw("push --yes", status=22).output)
    pushed.fw("push --yes")
    assert pushed.values["MAIL_PASSWORD"] == LIVE
