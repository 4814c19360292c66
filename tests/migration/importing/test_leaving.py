"""`import --undo` after a week of edits: the file gets the current values, and means the same to every reader."""

import json

import pytest
from dotenv import dotenv_values

from factorywager.project.dotenv.syntax.header import HEADER
from rules.user import User, parse_environment

from .workshop import NEXT, OTHER, SECRET, read, write

pytestmark = pytest.mark.external

PYTHON = {"requirements.txt": "python-dotenv\n", "app.py": "from dotenv import load_dotenv\nload_dotenv()\n"}
ENV = f"API_TOKEN={SECRET}\nDB_PASSWORD={SECRET}2\nPORT=3000\n"


@pytest.fixture
def user(tmp_path):
    made = User(tmp_path)
    made.directory = tmp_path / "shop"
    return made


def _import(user, files, line="import"):
    write(user, files)
    user.fw(line)


def _undo(user, options="--all"):
    said = user.fw(f"import --undo {options}").text
    assert SECRET not in said
    assert OTHER not in said
    return " ".join(said.split())


def _edit(user, name, make):
    """Replace a variable's line by what ``make`` returns for it."""
    lines = read(user, ".env").splitlines()
    write(user, {".env": "".join(f"{make(line) if f'{name}=' in line else line}\n" for line in lines)})


@pytest.mark.long
@pytest.mark.parametrize("project", [PYTHON, {}], ids=["python-dotenv", "no loader"])
def test_written_values_mean_the_same_to_a_shell(user, project):
    values = [f"postgres://app:{SECRET}@db/shop?sslmode=require&application_name=x", "p;touch MARK;8Hq", "a b", "a#b"]
    values += ["~/x", "it's", "$(touch MARK)", "`touch MARK`", "a\\b", "two\nlines", '{"a": "b>MARK"}', "a+b/c=="]
    named = {f"KEY{number}_TOKEN": value for number, value in enumerate(values)}
    _import(user, {**project, ".env": "".join(f"{name}={SECRET}\n" for name in named)})
    for name, value in named.items():
        user.fw(f"set {name}", stdin=value)
    assert "source" not in _undo(user)
    assert dotenv_values(user.directory / ".env") == named
    assert named.items() <= parse_environment(user.shell("set -a; . ./.env; env -0")).items()
    assert not (user.directory / "MARK").exists()
    assert "=a+b/c==\n" in read(user, ".env")  # docker --env-file and make would keep quotes


def test_undo_warns_of_a_value_that_a_shell_would_misread(user):
    _import(user, {**PYTHON, ".env": ENV})
    user.fw("set API_TOKEN", stdin="it's $5")
    assert "a shell would misread API_TOKEN." in _undo(user)
    assert dotenv_values(user.directory / ".env")["API_TOKEN"] == "it's $5"


@pytest.mark.long
@pytest.mark.parametrize("is_recorded", [True, False])
@pytest.mark.parametrize("text", [ENV, "\ufeff" + ENV.replace("\n", "\r\n")], ids=["plain", "Notepad"])
def test_undo_removes_the_header_comment_with_the_last_placeholder(user, text, is_recorded):
    _import(user, {**PYTHON, ".env": text}, "import --only API_TOKEN")
    user.fw("import")
    write(user, {".env": read(user, ".env") + "HOST=db"})
    if is_recorded:
        _undo(user, "")
        assert HEADER[0] in read(user, ".env")
    else:
        user.fw("migrate --forget")
    _undo(user)
    assert read(user, ".env") == text + "HOST=db"


@pytest.mark.long
@pytest.mark.parametrize("options", ["", "--all"])
@pytest.mark.parametrize("start", ["", "\ufeff# caf\u00e9\n"])
def test_importing_a_typed_value_leaves_one_comment_for_it(user, start, options):
    _import(user, {**PYTHON, ".env": start + ENV})
    user.fw("set MAIL_TOKEN", stdin=OTHER)
    _undo(user, "")
    _import(user, {".env": read(user, ".env") + f"MAIL_TOKEN={OTHER}\n"})
    assert read(user, ".env").count("MAIL_TOKEN=") == 1
    assert user.fw("run -- printenv MAIL_TOKEN").text.strip() == OTHER
    write(user, {".env": read(user, ".env") + "HOST=db\n"})
    _undo(user, options)
    assert read(user, ".env") == f"{start}{ENV}MAIL_TOKEN={OTHER}\nHOST=db\n"


def test_undo_reports_a_value_that_it_restores_as_a_comment(user):
    _import(user, {**PYTHON, ".env": ENV})
    _edit(user, "API_TOKEN", lambda _: f"API_TOKEN={OTHER}")
    assert "commented out API_TOKEN in .env, so the imported value is now a comment" in _undo(user, "")
    assert dotenv_values(user.directory / ".env")["API_TOKEN"] == OTHER
    assert f"# API_TOKEN={SECRET}\n" in read(user, ".env")


@pytest.mark.parametrize("files", [PYTHON, {**NEXT, ".env.test": "API_TOKEN=test\n"}], ids=["comment", "reference"])
def test_undo_all_restores_a_commented_out_secret_as_a_comment(user, files):
    _import(user, {**files, ".env": ENV})
    _edit(user, "API_TOKEN", lambda line: f"# {line}")
    assert "commented out API_TOKEN" in _undo(user)
    assert read(user, ".env") == f"# {ENV}"


@pytest.mark.parametrize("is_edited", [False, True])
@pytest.mark.parametrize(("name", "named"), [(".mcp.json", ""), ("servers.json", ""), ("../.claude.json", "FILE")])
def test_undo_all_writes_the_currently_stored_tokens_into_an_mcp_config(user, name, named, is_edited):
    server = {"command": "npx", "args": ["srv", f"--api-key={SECRET}"], "env": {"A_TOKEN": SECRET, "B_TOKEN": SECRET}}
    _import(user, {name: json.dumps({"mcpServers": {"github": server}}, indent=2)}, f"import {name}")
    imported = json.loads(read(user, name))
    wrapped = imported["mcpServers"]["github"]
    for reference in (wrapped["env"]["A_TOKEN"], wrapped["args"][-1].partition("=")[2]):
        user.fw(f"set {reference}", stdin=f'{OTHER}"')
    if is_edited:
        write(user, {name: json.dumps(imported | {"numStartups": 3})})
    assert "OLD" not in _undo(user, f"--all {named and name}")
    restored = json.loads(read(user, name))["mcpServers"]["github"]
    assert (restored["command"], restored["args"]) == ("npx", ["srv", f'--api-key={OTHER}"'])
    assert (restored["env"]["A_TOKEN"], restored["env"]["B_TOKEN"]) == (f'{OTHER}"', SECRET)


@pytest.mark.parametrize("options", ["--all", ""])
def test_undo_all_replaces_a_1password_reference_only_if_its_stored_value_changed(user, options):
    write(user, {"../bin/op": f"#!/bin/sh\nprintf {SECRET}\n"})
    (user.home / "bin/op").chmod(0o755)
    user.env["PATH"] += f":{user.home}/bin"
    text = "API_TOKEN=op://dev/shop/token\nDB_PASSWORD=op://dev/shop/password\n"
    _import(user, {".env": text}, "import --resolve-op")
    user.fw("set API_TOKEN", stdin=OTHER)
    assert ("OLD" in _undo(user, options)) == (not options)
    assert read(user, ".env") == (text.replace("op://dev/shop/token", OTHER) if options else text)


def test_undo_all_writes_current_values_and_exits_with_20_if_the_manifest_is_invalid(user):
    _import(user, {**PYTHON, ".env": ENV}, "import --only API_TOKEN")
    user.fw("import")
    for name in ("API_TOKEN", "DB_PASSWORD"):
        user.fw(f"set {name}", stdin=OTHER)
    write(user, {"factorywager.toml": "[[["})  # so nothing tells which values `run` delivers
    done = user.fw("import --undo --all", status=20)
    assert b"factorywager.toml cannot be loaded" in done.out
    assert read(user, ".env") == f"API_TOKEN={OTHER}\nDB_PASSWORD={OTHER}\nPORT=3000\n"
