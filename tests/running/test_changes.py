"""`fw run --changes` tells a start hook what `fw run` would give its program."""

from __future__ import annotations

import pytest

from rules.user import User

pytestmark = pytest.mark.external

MARK = "TURBO_FW_STARTED"
PASSWORD, KEY, TEST_KEY = "Pw7Qx2Lm9RtZk4Vb8", "k9Xw2Lq7Rt4Zm8Vb3Nc6Hd1", "t3Gh8Yp1Ws6Ke9Uj4Bn7Fa2"
URL = f"postgres://app:{PASSWORD}@db/app"
SHOP = {
    "requirements.txt": "python-dotenv\n",
    "app.py": "from dotenv import load_dotenv\nload_dotenv()\n",
    ".env": f"DB_PASSWORD={PASSWORD}\nDATABASE_URL=postgres://app:${{DB_PASSWORD}}@db/app\nAPI_KEY={KEY}\nPORT=3000\n",
    ".env.test": f"API_KEY={TEST_KEY}\nPORT=3001\n",
}


def write(user, files):
    for name, text in files.items():
        (user.directory / name).parent.mkdir(parents=True, exist_ok=True)
        (user.directory / name).write_text(text)


def import_project(user, files, name="shop"):
    user.directory = user.home / name
    write(user, {".git/HEAD": "ref: refs/heads/main\n", **files})
    user.do("import --yes")
    (user.home / ".local/share/factorywager/start-hooks").mkdir(0o700, parents=True, exist_ok=True)
    return user


@pytest.fixture
def shop(tmp_path):
    return import_project(User(tmp_path / "ada"), SHOP)


def ask(user, command="python app.py", **variables):
    """Return the variables that a hook would set."""
    entries = user.do(f"run --changes -- {command}", **variables).split("\0")
    return dict(entry.split("=", 1) for entry in entries if "=" in entry)


def test_a_variable_made_of_a_reference_gets_its_value(shop):
    given = ask(shop, API_KEY="", DB_PASSWORD="", DATABASE_URL="postgres://app:@db/app")
    assert (given["API_KEY"], given["DATABASE_URL"]) == (KEY, URL)
