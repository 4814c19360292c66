"""A push reports the inherited dotenv lines that are new to the host, if only this computer has them."""

from __future__ import annotations

import pytest

from .project import MAIL, NEW, SESSION, TEST, VERCEL

pytestmark = pytest.mark.external

SETTINGS = "DB_HOST=db.example.test\nDATABASE_URL=postgres://app:${DB_PASSWORD}@${DB_HOST}/shop\n"


@pytest.fixture
def imported(empty):
    (empty.root / "package.json").write_text('{"dependencies": {"next": "15"}}')
    (empty.root / ".env").write_text(f"DB_PASSWORD={SESSION}\n{SETTINGS}")
    (empty.root / ".env.production").write_text(f"DB_PASSWORD={MAIL}\n")
    empty.fw("import .env .env.production")
    return empty


def unwrap(output):
    return " ".join(output.split())


def test_import_status_and_push_warn_of_a_url_built_from_an_untracked_line(imported):
    imported.fw(f"push {VERCEL}")
    (imported.root / ".env.local").write_text(f"DB_HOST=localhost\nSTRIPE_KEY={TEST}\n")

    for command in ("import .env.local", "status"):
        output = imported.fw(command).unwrapped
        assert "built from your DB_HOST in .env.local" in output
        assert "old value" not in output
    assert "built from your DB_HOST in .env.local" in imported.fw("push --yes").unwrapped

    with (imported.root / ".env.production").open("a") as file:
        file.write("DB_HOST=db.example.test\n")
    assert "built from your" not in imported.fw("push --yes").unwrapped
    assert imported.values["DATABASE_URL"] == f"postgres://app:{MAIL}@db.example.test/shop"


@pytest.mark.long
def test_push_warns_of_an_untracked_edit_to_the_urls_own_line(imported):
    imported.fw(f"push {VERCEL}")
    dotenv = imported.root / ".env"
    dotenv.write_text(dotenv.read_text().replace("${DB_HOST}", "localhost"))
    assert "built from your DATABASE_URL in .env" in imported.fw("push --yes").unwrapped


@pytest.mark.long
def test_changed_password_alone_gives_no_untracked_line_warning(imported):
    imported.fw(f"push {VERCEL}")
    output = imported.fw("set DB_PASSWORD --profile production", stdin=NEW).output + imported.fw("push --yes").output
    assert "old value" in unwrap(output)
    assert "built from your" not in unwrap(output)
    assert imported.values["DATABASE_URL"] == f"postgres://app:{NEW}@db.example.test/shop"


@pytest.mark.long
def test_line_tracked_by_git_gives_no_warning(imported):
    imported.git("init -q")
    imported.git("add .env")
    assert "built from your" not in imported.fw(f"push {VERCEL}").unwrapped
