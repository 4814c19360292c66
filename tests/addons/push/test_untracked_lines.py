"""A push skips a value with an inherited line that only this computer has, or that a committed line would cut."""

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


def push_all(project):
    assert "DATABASE_URL is built from your DB_HOST in .env" in project.fw(f"push {VERCEL}").unwrapped
    assert "DATABASE_URL" in project.values


def test_a_url_built_from_an_untracked_line_is_reported_and_not_pushed(imported):
    push_all(imported)
    (imported.root / ".env.local").write_text(f"DB_HOST=localhost\nSTRIPE_KEY={TEST}\n")

    for command in ("import .env.local", "status"):
        output = imported.fw(command).unwrapped
        assert "built from your DB_HOST in .env.local" in output
        assert "old value" not in output
    assert "built from your DB_HOST in .env.local" in imported.fw("push --yes --force", status=22).unwrapped
    assert "localhost" not in imported.values["DATABASE_URL"]

    with (imported.root / ".env.production").open("a") as file:
        file.write("DB_HOST=db.example.test\n")
    assert "built from your" not in imported.fw("push --yes").unwrapped
    assert imported.values["DATABASE_URL"] == f"postgres://app:{MAIL}@db.example.test/shop"


@pytest.mark.long
def test_push_skips_an_untracked_edit_to_the_urls_own_line(imported):
    push_all(imported)
    dotenv = imported.root / ".env"
    dotenv.write_text(dotenv.read_text().replace("${DB_HOST}", "localhost"))
    assert "built from your DATABASE_URL in .env" in imported.fw("push --yes", status=22).unwrapped


def test_changed_password_alone_is_pushed_without_its_name(imported):
    push_all(imported)
    output = imported.fw("set DB_PASSWORD --profile production", stdin=NEW).output + imported.fw("push --yes").output
    assert "old value" in unwrap(output)
    assert "built from your" not in unwrap(output)
    assert imported.values["DATABASE_URL"] == f"postgres://app:{NEW}@db.example.test/shop"


def test_a_value_that_a_committed_line_would_cut_is_pushed_only_by_name(imported):
    imported.git("init -q")
    imported.git("add .env .env.production")
    imported.fw("set DB_PASSWORD --profile production", stdin=f"{NEW}$rest")
    assert "cut DB_PASSWORD at a $" in imported.fw(f"push {VERCEL}", status=22).unwrapped
    assert "DB_PASSWORD" not in imported.values
    imported.fw(f"push {VERCEL} --only DB_PASSWORD")
    assert imported.values["DB_PASSWORD"] == f"{NEW}$rest"


@pytest.mark.long
def test_line_tracked_by_git_gives_no_warning(imported):
    imported.git("init -q")
    imported.git("add .env")
    assert "built from your" not in imported.fw(f"push {VERCEL}").unwrapped
