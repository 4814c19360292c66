"""`load` and `load_dotenv` in place of python-dotenv's, with any version of it."""

import os
import warnings
from unittest.mock import patch

import dotenv
import pytest

import factorywager
from factorywager.blocking import resolve
from factorywager.contrib.dotenv import load_dotenv
from factorywager.errors import ArgumentValueError, BestPracticeWarning, NotFoundError, PlatformError
from factorywager.project import process_environment


@pytest.fixture(autouse=True)
def _app(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    (tmp_path / ".env").write_text("export SHOP_REGION=north\n", encoding="utf-8-sig")
    with patch.dict(os.environ, FACTORYWAGER_STORE="memory"):
        yield


def test_a_byte_order_mark_is_skipped(tmp_path):
    (tmp_path / "factorywager.toml").write_text('[project]\nname = "shop"\n[dotenv]\nfiles = [".env"]\n')
    factorywager.load()
    assert os.environ.pop("SHOP_REGION") == "north"
    load_dotenv(".env")
    assert os.environ["SHOP_REGION"] == "north"


def call_from(script, code="factorywager.load()"):
    script.touch()
    return eval(compile(code, script, "eval"))


@pytest.mark.parametrize("override", [False, True])
def test_load_without_a_manifest_sets_what_python_dotenv_does(tmp_path, override):
    text = "SHOP_HOST=db\nnot a line\nSHOP_URL=${SHOP_HOST}/${SHOP_NAME:-shop}\nSHOP_NOTE='a # b'\nSHOP_BARE\n"
    text += "SHOP_EMPTY=\nSHOP_LIST=a${SHOP_EMPTY:-unused}\nSHOP_LIST=${SHOP_LIST},b\n"
    (tmp_path / ".env").write_text(text)
    os.environ["SHOP_HOST"] = "mine"
    with patch.dict(os.environ):
        dotenv.load_dotenv(".env", override=override)
        expected = dict(os.environ)
    assert factorywager.load(override=override)
    assert os.environ == expected


def test_load_without_a_manifest_searches_upwards_from_the_calling_script(tmp_path, monkeypatch):
    for folder in ("src", "elsewhere"):
        (tmp_path / folder).mkdir()
    (tmp_path / "elsewhere/.env").write_text("SHOP_REGION=south\n")
    monkeypatch.chdir("elsewhere")
    assert call_from(tmp_path / "src/app.py")
    assert os.environ["SHOP_REGION"] == "north"


def test_load_without_a_manifest_or_a_file_returns_false(tmp_path):
    (tmp_path / ".env").unlink()
    assert not factorywager.load()
    assert not call_from(tmp_path / "app.py")


@pytest.mark.posix("file owners")
def test_load_without_a_manifest_skips_another_users_file_in_a_shared_folder(tmp_path, monkeypatch):
    if os.geteuid() == 0:
        os.chown(tmp_path / ".env", 1, 1)
    monkeypatch.setattr(os, "geteuid", lambda: 54321)
    tmp_path.chmod(0o1777)
    assert not factorywager.load()
    tmp_path.chmod(0o700)
    assert factorywager.load()


_IMPORTED = """# SHOP_KEY=fw://shop/key
SHOP_PASSWORD=${FW_SHOP_PASSWORD_7F3A9C1E}
SHOP_URL=db://app:${SHOP_PASSWORD}@host
SHOP_TOKEN=fw://shop/token
SHOP_PIN=op://shop/pin/password
SHOP_REGION=north
"""


def read_shop_variables():
    return {name: value for name, value in os.environ.items() if name.startswith("SHOP_")}


def test_load_without_a_manifest_sets_no_reference_and_warns_without_raising(tmp_path):
    (tmp_path / ".env").write_text(_IMPORTED)
    with warnings.catch_warnings(action="error", record=True) as shown:
        assert factorywager.load()
    assert read_shop_variables() == {"SHOP_REGION": "north"}
    assert [warning.category for warning in shown] == [BestPracticeWarning]
    assert "SHOP_KEY" in str(shown[0].message)


def test_load_without_a_manifest_builds_lines_from_the_secrets_that_the_host_has_set(tmp_path):
    (tmp_path / ".env").write_text(_IMPORTED)
    secrets = {"SHOP_KEY": "k", "SHOP_PASSWORD": "p", "SHOP_TOKEN": "t", "SHOP_PIN": "1"}
    os.environ.update(secrets)
    with warnings.catch_warnings(action="always", record=True) as shown:
        assert factorywager.load(override=True)
    assert read_shop_variables() == {**secrets, "SHOP_URL": "db://app:p@host", "SHOP_REGION": "north"}
    assert not shown


def test_resolve_without_a_manifest_reads_the_file_for_a_variable_that_is_not_set(tmp_path):
    (tmp_path / ".env").write_text(_IMPORTED)
    assert resolve("SHOP_REGION") == "north"
    with pytest.raises(NotFoundError):
        resolve("SHOP_TOKEN")


def test_load_raises_and_sets_nothing_where_it_cannot_deliver_a_file(tmp_path, monkeypatch):
    manifest = '[project]\nname = "shop"\n[dotenv]\nfiles = [".env"]\n[secrets]\n'
    (tmp_path / "factorywager.toml").write_text(
        manifest + 'SHOP_CERT = { as = { file = "cert.pem" }, default = "example" }\n'
    )
    monkeypatch.setattr(process_environment, "_HAS_MEMORY_FILES", False)
    with pytest.raises(PlatformError, match="SHOP_CERT"):
        factorywager.load()
    assert read_shop_variables() == {}

    os.environ["SHOP_CERT"] = "/etc/shop.pem"  # as the hint says
    assert factorywager.load()
    assert read_shop_variables() == {"SHOP_CERT": "/etc/shop.pem", "SHOP_REGION": "north"}


def test_load_rejects_a_dotenv_file_path_and_points_to_contrib_dotenv():
    with pytest.raises(ArgumentValueError, match=r"contrib\.dotenv"):
        factorywager.load(".env")
