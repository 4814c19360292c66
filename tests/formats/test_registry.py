"""Which format a path has, and the formats' names."""

import pytest

from factorywager.errors import ArgumentValueError
from factorywager.formats.registry import NAMES, by_name, recognize

from .tools import TOOLS


@pytest.mark.parametrize(
    ("path", "name"),
    [
        (".env", "dotenv"),
        ("/srv/app/.env.production", "dotenv"),
        ("deploy/prod.env", "dotenv"),
        ("C:\\work\\.env.local", "dotenv"),
        ("/srv/app/.envrc", "shell"),
        ("/home/x/.zshrc", "shell"),
        ("deploy/.env.sh", "shell"),
        ("/home/x/.config/fish/config.fish", "fish"),
        ("/home/x/.aws/credentials", "aws"),
        ("~/.aws/config", "aws"),
        ("/home/x/.npmrc", "npmrc"),
        ("/home/x/.pypirc", "pypirc"),
        ("/home/x/.netrc", "netrc"),
        ("C:\\Users\\x\\_netrc", "netrc"),
        ("/home/x/.docker/config.json", "docker"),
        ("/run/user/1000/containers/auth.json", "docker"),
        ("/home/x/.git-credentials", "git-credentials"),
        ("/home/x/.config/git/credentials", "git-credentials"),
        ("/home/x/.pgpass", "pgpass"),
        ("C:\\Users\\x\\AppData\\Roaming\\postgresql\\pgpass.conf", "pgpass"),
        ("/home/x/.pg_service.conf", "pg-service"),
        ("/home/x/.my.cnf", "mysql"),
        ("/home/x/.kube/config", "kube"),
        ("prod.kubeconfig", "kube"),
        ("/home/x/.cargo/credentials.toml", "cargo"),
        ("/home/x/.config/gh/hosts.yml", "gh"),
        ("/home/x/.config/pip/pip.conf", "pip"),
        ("bitwarden_export_20261123.json", "bitwarden"),
        ("export.1pux", "1password"),
        ("Passwords.kdbx", "keepass"),
        ("setup.cfg", "ini"),
        ("appsettings.json", "json"),
        ("secrets.yaml", "yaml"),
        ("secrets.toml", "toml"),
        ("passwords.CSV", "csv"),
        ("config", None),
        ("environment", None),
        ("myenv", None),
        ("credentials", None),
    ],
)
def test_format_is_recognized_from_the_path(path: str, name: str | None) -> None:
    form = recognize(path)
    assert (None if form is None else form.name) == name


@pytest.mark.parametrize("name", NAMES)
def test_by_name_returns_the_format_with_that_name(name: str) -> None:
    assert by_name(name).name == name


def test_unknown_format_error_lists_the_known_formats() -> None:
    with pytest.raises(ArgumentValueError) as caught:
        by_name("dotnev")
    assert all(name in (caught.value.hint or "") for name in NAMES)
    assert (caught.value.hint or "").startswith("did you mean dotenv?")


def test_every_rewritable_format_is_compared_with_its_own_tool() -> None:
    without = {"ini", "1password", "keepass", "authenticator"}  # aws, pypirc, pip are INI
    assert {tool.format for tool in TOOLS} == set(NAMES) - without


@pytest.mark.parametrize("character", ["\u00a0", "\u200b", "\ufeff"])
def test_dotenv_value_with_an_invisible_character_gets_a_warning(character: str) -> None:
    raw = f"A_TOKEN='made{character}up'\nB_TOKEN=made up\n".encode()
    remarks = {found.key: found.remarks for found in by_name("dotenv").read(raw, ".env", {})}
    assert any("invisible" in remark for remark in remarks["A_TOKEN"])
    assert not remarks["B_TOKEN"]
