"""The files of a deployment's profile: where a new secret's line goes, and what a server's clone gets of them."""

import sys

import pytest

from .situations import write_project
from .team_offer import commit
from .user import User

pytestmark = pytest.mark.external

PRODUCTION = "--profile production"
DEV, LIVE, DATABASE, NEW = "dev-5Hd1cV82nPq6Tz", "live-9Sd4cX15kLm4Wq", "live-Pm63gTz1Vc7Ys2", "live-Xk29fLq7Bn4Rw8"
URL = "DATABASE_URL=postgres://app:${DB_PASSWORD}@%s/shop\n"
FILES = {
    ".gitignore": ".env*\n",
    ".env": f"DB_PASSWORD={DEV}\nPORT=3000\n{URL % 'localhost'}",
    ".env.production": f"DB_PASSWORD={LIVE}\nPORT=8080\n{URL % 'db.example.com'}",
}
LIVE_URL = f"postgres://app:{LIVE}@db.example.com/shop"
PART = {".env.prod.db": f"POSTGRES_USER=shop\nPOSTGRES_PASSWORD={DATABASE}\n", "db.sh": ". ./.env.prod.db\n"}


def import_project(tmp_path, files):
    author = User(tmp_path / "author")
    write_project(author, author.home / "shop", files)
    author.fw("import", *(name for name in files if name.startswith(".env")))
    return author


def deploy(author, *names):
    server = User(author.home.parent / "server")
    author.fw("team init author")
    author.fw("team add server", server.fw("team key").text.strip())
    author.fw(f"team push {PRODUCTION}", *names)
    commit(author)
    server.shell(f"git clone -q {author.directory} shop")
    server.directory = server.home / "shop"
    return server


def test_a_new_secret_stays_out_of_one_services_file_and_so_out_of_development(tmp_path):
    author = import_project(tmp_path, FILES | PART)
    author.fw(f"set MAIL_KEY {PRODUCTION}", stdin=NEW)
    assert "MAIL_KEY" in (author.directory / ".env.production").read_text()
    assert NEW not in author.fw("run -- env").text


def test_a_new_secret_gets_no_line_if_the_profile_has_only_a_services_file(tmp_path):
    author = import_project(tmp_path, {".gitignore": ".env*\n", ".env": f"DB_PASSWORD={DEV}\n", **PART})
    author.fw("set MAIL_KEY --profile prod", stdin=NEW)
    assert "MAIL_KEY" not in (author.directory / ".env.prod.db").read_text()
    assert author.fw("run --profile default,prod -- printenv MAIL_KEY").text.strip() == NEW


def test_a_server_is_told_to_commit_the_profiles_ignored_files(tmp_path):
    author = import_project(tmp_path, FILES | PART)
    server = deploy(author, "DB_PASSWORD", "POSTGRES_PASSWORD")
    advice = "git add -f .env.prod.db .env.production"
    assert advice in server.fw(f"run {PRODUCTION} -- true", status=3).unwrapped
    assert advice in server.fw(f"setup {PRODUCTION}", status=3).unwrapped
    assert not (server.directory / ".env.prod.db").exists()

    author.shell(advice)
    commit(author)
    server.shell("git pull -q")
    assert "git add" not in server.fw(f"setup {PRODUCTION}").unwrapped
    show = '. ./db.sh; echo "$POSTGRES_USER $POSTGRES_PASSWORD $DATABASE_URL"'
    assert server.fw(f"run {PRODUCTION} -- sh -c", show).text.split() == ["shop", DATABASE, LIVE_URL]


def test_setup_gives_the_profiles_settings_to_a_loader_that_reads_only_dotenv(tmp_path):
    app = "from dotenv import dotenv_values\nvalues = dotenv_values()\nprint(values['PORT'], values['DATABASE_URL'])\n"
    author = import_project(tmp_path, FILES | {"app.py": app, "requirements.txt": "python-dotenv\n"})
    (author.directory / ".env.example").write_text("PORT=3000\n")
    author.shell("git add -f .env.production .env.example")
    server = deploy(author, "DB_PASSWORD")
    start = f"run {PRODUCTION} -- {sys.executable} app.py"
    assert f"run `fw setup {PRODUCTION}`" in server.fw(start, status=1).unwrapped

    server.fw(f"setup {PRODUCTION}")
    done = server.fw(start)
    assert done.text.split() == ["8080", LIVE_URL]
    assert done.err == ""
    assert "Updated" not in server.fw(f"setup {PRODUCTION}").err

    # A developer who began with the profile still gets the example.
    server.fw("setup", status=None)  # development's secrets were not shared
    assert "PORT=3000" in (server.directory / ".env").read_text()


def test_a_loader_that_never_reads_the_profiles_file_cannot_misread_it(tmp_path):
    package = '{"scripts": {"start": "env-cmd node app.js"}, "dependencies": {"env-cmd": "10"}}'
    author = import_project(tmp_path, FILES | {".env": f"DB_PASSWORD={DEV}\n", "package.json": package})
    done = author.fw(f"run {PRODUCTION} -- printenv DATABASE_URL")
    assert done.text.strip() == LIVE_URL
    assert "differently" not in done.unwrapped


@pytest.mark.parametrize(("other_code", "is_warned"), [("", False), ("connect(process.env.DB_PASSWORD);\n", True)])
def test_react_native_dotenv_needs_a_line_only_for_process_env(tmp_path, other_code, is_warned):
    files = {
        "package.json": '{"devDependencies": {"react-native-dotenv": "3"}}',
        "App.js": "import { PORT, DB_PASSWORD as password } from '@env';\n",
        "other.js": other_code,
    }
    author = import_project(tmp_path, FILES | files)
    author.shell("git add -f .env.production")
    report = deploy(author, "DB_PASSWORD").fw(f"run {PRODUCTION} -- node -e 0").unwrapped
    assert ("DB_PASSWORD" in report) == is_warned
