"""`setup` points a dotenv line at a protected secret too, without asking for its passphrase."""

import json
import re

import pytest

from rules.situations import make_value, write_project
from rules.user import User

pytestmark = pytest.mark.external

TOKEN = make_value("token") + "$HOME"
APP = """\
import json, os
from dotenv import dotenv_values, load_dotenv
load_dotenv()
print(json.dumps(%s))
"""
BUILT = "URL=db://app:${API_TOKEN}@localhost\n"
ENVIRONMENT, FILE = "dict(os.environ)", 'dotenv_values(".env")'


def protect_token(home, reader, more=""):
    user = User(home)
    files = {
        ".gitignore": ".env\n",
        "requirements.txt": "python-dotenv\n",
        "app.py": APP % reader,
        ".env.example": f"API_TOKEN=changeme\n{more}",
        ".env": f"API_TOKEN='{TOKEN}'\n{more}",
    }
    write_project(user, home / "shop", files)
    user.fw("import .env")
    user.prepare_protection()
    user.fw("protect API_TOKEN --yes")
    return user


def set_up_locked(user, *names):
    """Without a display, nothing can ask for the passphrase."""
    assert "warning" not in user.fw("setup", *names, env={"DISPLAY": ""}).err
    started = user.fw("run -- python app.py")
    values = json.loads(started.text)
    assert (values["API_TOKEN"], started.err) == (TOKEN, "")
    return values


@pytest.mark.parametrize(("reader", "more"), [(ENVIRONMENT, ""), (ENVIRONMENT, BUILT), (FILE, BUILT)])
def test_setup_replaces_a_protected_secret_s_sample_in_a_second_clone(tmp_path, reader, more):
    user = protect_token(tmp_path, reader, more)
    user.shell("git add -A; git commit -qm Start; git clone -q . ../clone")
    user.directory = tmp_path / "clone"
    assert set_up_locked(user).get("URL") == (f"db://app:{TOKEN}@localhost" if more else None)


@pytest.mark.parametrize("line", ["", "API_TOKEN=", r"# \g<0>"], ids=["deleted", "empty", "commented out"])
def test_setup_restores_the_line_of_a_named_protected_secret(tmp_path, line):
    user = protect_token(tmp_path, FILE)
    path = user.directory / ".env"
    text, count = re.subn(r"(?m)^API_TOKEN=.*", line, path.read_text())
    assert count == 1
    path.write_text(text)
    set_up_locked(user, "API_TOKEN")


def test_setup_keeps_a_value_that_was_typed_over_a_protected_secret(tmp_path):
    user = protect_token(tmp_path, FILE)
    path = user.directory / ".env"
    path.write_text(f"API_TOKEN={make_value('typed')}\n")
    assert "API_TOKEN is set in .env:1" in user.fw("setup API_TOKEN").unwrapped
    assert path.read_text() == f"API_TOKEN={make_value('typed')}\n"
