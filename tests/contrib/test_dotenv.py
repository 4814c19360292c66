"""What python-dotenv does with a .env file, ours does too; references are followed besides."""

import inspect
import io
import os
from pathlib import Path

import dotenv
import pytest

from factorywager.contrib.dotenv import dotenv_values, find_dotenv, load_dotenv
from factorywager.errors import ArgumentValueError, FactoryWagerError, NotFoundError
from factorywager.testing import IsolatedSecrets
from harness.parts import require_package

FILE = "PLAIN=one\nSINGLE='a $PLAIN'\nBOTH=${PLAIN}/two\nALONE\nEMPTY=\nTOKEN=fw://com.example.shop/token\n"


@pytest.fixture
def file(tmp_path: Path, isolated_secrets: IsolatedSecrets) -> Path:
    isolated_secrets.secrets.set("com.example.shop", "token", "made up $PLAIN 密码")
    path = tmp_path / ".env"
    path.write_text(FILE)
    return path


def test_signatures_match_python_dotenv() -> None:
    assert inspect.signature(load_dotenv) == inspect.signature(dotenv.load_dotenv)
    assert inspect.signature(dotenv_values) == inspect.signature(dotenv.dotenv_values)
    assert find_dotenv is dotenv.find_dotenv


def test_dotenv_values_matches_python_dotenv_except_that_it_resolves_fw_references(file: Path) -> None:
    theirs = dotenv.dotenv_values(file)
    assert theirs["TOKEN"] == "fw://com.example.shop/token"
    assert dotenv_values(file) == {**theirs, "TOKEN": "made up $PLAIN 密码"}
    assert dotenv_values(stream=io.StringIO("A=fw://com.example.shop/token")) == {"A": "made up $PLAIN 密码"}


def test_load_dotenv_sets_variables_and_honours_override(file: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(os, "environ", {**os.environ, "PLAIN": "mine"})
    assert load_dotenv(file) is True
    assert (os.environ["PLAIN"], os.environ["TOKEN"]) == ("mine", "made up $PLAIN 密码")
    assert load_dotenv(file, override=True) is True
    assert os.environ["PLAIN"] == "one"


def test_load_dotenv_does_not_resolve_a_variable_that_is_already_set(
    file: Path, isolated_secrets: IsolatedSecrets, monkeypatch: pytest.MonkeyPatch
) -> None:
    """In CI the variable is set, and there is no store."""
    isolated_secrets.secrets.delete("com.example.shop", "token")
    monkeypatch.setattr(os, "environ", {**os.environ, "TOKEN": "of CI"})
    assert load_dotenv(file) is True
    assert os.environ["TOKEN"] == "of CI"
    with pytest.raises(NotFoundError, match="TOKEN"):
        load_dotenv(file, override=True)


@pytest.mark.external
def test_load_dotenv_resolves_an_fw_reference_that_flask_already_put_in_the_environment(
    file: Path, run, isolated_secrets: IsolatedSecrets
) -> None:
    """Flask reads the same file before it imports the app, as editors, Pipenv and uvicorn's --env-file do."""
    require_package("flask")
    isolated_secrets.children().set("com.example.shop", "token", "made up")
    (file.parent / "app.py").write_text(
        "import os\nfrom flask import Flask\nfrom factorywager.contrib.dotenv import load_dotenv\n"
        "before = os.environ['TOKEN'], os.environ['PLAIN']\nload_dotenv()\napp = Flask(__name__)\n"
        "app.cli.command('show')(lambda: print(*before, os.environ['TOKEN']))\n"
    )
    assert run("flask", "show").stdout == "fw://com.example.shop/token one made up\n"


@pytest.mark.external
def test_load_dotenv_finds_the_dotenv_file_in_the_calling_scripts_folder(file: Path, tmp_path: Path, run) -> None:
    """As python-dotenv finds it: beside the file that calls, wherever the program was started."""
    (tmp_path / "elsewhere").mkdir()
    (tmp_path / "program.py").write_text(
        "import os\nfrom {} import load_dotenv\nos.chdir('elsewhere')\nprint(load_dotenv(), os.environ['BOTH'])\n"
    )
    text = (tmp_path / "program.py").read_text()
    (tmp_path / ".env").write_text("BOTH=two\n")
    for module in ("dotenv", "factorywager.contrib.dotenv"):
        (tmp_path / "program.py").write_text(text.replace("{}", module))
        assert run("python", "program.py").stdout == "True two\n"


def test_dotenv_values_rejects_an_fw_reference_embedded_in_a_longer_value(isolated_secrets: IsolatedSecrets) -> None:
    with pytest.raises(ArgumentValueError, match="URL"):
        dotenv_values(stream=io.StringIO("URL=postgres://u:fw://com.example.shop/token@h"))


@pytest.mark.external
def test_dotenv_values_raises_if_the_file_has_fw_references_and_the_manifest_is_invalid(file: Path) -> None:
    file.with_name("factorywager.toml").write_text("[project")
    with pytest.raises(FactoryWagerError, match=r"factorywager\.toml"):
        dotenv_values(file)


@pytest.mark.external
def test_load_dotenv_overrides_a_secret_from_another_project_only_with_an_fw_reference(
    file: Path, isolated_secrets: IsolatedSecrets, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(os, "environ", dict(os.environ))
    isolated_secrets.secrets.set("com.example.blog", "token", "of the blog")
    shop = file.parent / "shop"
    shop.mkdir()
    (shop / "factorywager.toml").write_text('[project]\nname = "shop"\n')
    (shop / ".env").write_text(FILE)
    load_dotenv(shop / ".env")

    file.write_text("TOKEN=plain\n")
    load_dotenv(file)
    assert os.environ["TOKEN"] == "made up $PLAIN 密码"

    file.write_text("TOKEN=fw://com.example.blog/token\nOWN=fw://com.example.blog/token\n")
    os.environ["OWN"] = "mine"
    load_dotenv(file)
    assert (os.environ["TOKEN"], os.environ["OWN"]) == ("of the blog", "mine")


@pytest.mark.parametrize(("override", "expected"), [(False, "mine"), (True, "north")])
@pytest.mark.external
def test_load_dotenv_in_a_project_replaces_an_existing_variable_only_with_override(
    file: Path, monkeypatch: pytest.MonkeyPatch, override: bool, expected: str
) -> None:
    monkeypatch.setattr(os, "environ", {**os.environ, "REGION": "mine"})
    file.with_name("factorywager.toml").write_text('[project]\nname = "shop"\n[dotenv]\nfiles = [".env"]\n')
    file.write_text("# fw:// makes the loader open the project\nREGION=north\n")
    load_dotenv(file, override=override)
    assert os.environ["REGION"] == expected


@pytest.mark.parametrize(("before", "expected"), [("", "made up"), ("mine", "mine")])
@pytest.mark.external
def test_load_dotenv_fills_an_empty_variable_with_its_secret_but_keeps_a_nonempty_one(
    file: Path, isolated_secrets: IsolatedSecrets, monkeypatch: pytest.MonkeyPatch, before: str, expected: str
) -> None:
    """REGION shows that something has read the file before, and so has expanded the reference to nothing."""
    monkeypatch.setattr(os, "environ", {**os.environ, "TOKEN": before, "REGION": "north"})
    isolated_secrets.secrets.set("com.example.shop", "token", "made up")
    manifest = '[project]\nservice = "com.example.shop"\n[dotenv]\nfiles = [".env"]\nvariables = ["TOKEN"]\n'
    manifest += "[secrets]\nTOKEN = {}\n"
    file.with_name("factorywager.toml").write_text(manifest)
    file.write_text("TOKEN=${FW_TOKEN_7F3A9C1E}\nREGION=north\n")
    load_dotenv(file)
    assert os.environ["TOKEN"] == expected


def _load_shop(file: Path, declarations: str = "") -> None:
    """Set TOKEN, and record it as a value of the project beside the file."""
    manifest = f'[project]\nservice = "com.example.shop"\n[secrets]\n{declarations}\n'
    file.with_name("factorywager.toml").write_text(manifest)
    load_dotenv(file)


@pytest.mark.external
def test_load_dotenv_accepts_a_stream_after_a_projects_dotenv_file_was_loaded(
    file: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(os, "environ", dict(os.environ))
    _load_shop(file)
    load_dotenv(stream=io.StringIO("FROM_STREAM=yes\n"))
    assert os.environ["FROM_STREAM"] == "yes"


@pytest.mark.parametrize(("declarations", "expected"), [("", "other"), ("TOKEN = {}", "made up $PLAIN 密码")])
@pytest.mark.external
def test_fw_reference_in_a_second_dotenv_file_overrides_only_variables_not_in_the_manifest(
    file: Path, isolated_secrets: IsolatedSecrets, monkeypatch: pytest.MonkeyPatch, declarations: str, expected: str
) -> None:
    monkeypatch.setattr(os, "environ", dict(os.environ))
    _load_shop(file, declarations)
    isolated_secrets.secrets.set("com.example.shop", "other", "other")
    file.write_text("TOKEN=fw://com.example.shop/other\n")
    load_dotenv(file)
    assert os.environ["TOKEN"] == expected
