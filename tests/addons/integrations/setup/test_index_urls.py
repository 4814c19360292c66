"""The passwords in pip's and uv's URLs: which ones move, which one each URL then gets, and what is shown."""

from __future__ import annotations

import json
from pathlib import Path

import pytest

from factorywager.addons.integrations.setup.verification import LoginVerifier
from factorywager.errors import PlatformError
from harness.servers.gnome_keyring import GnomeKeyring

from .conftest import Helpers
from .integrating import done_by, integrate, prepared
from .programs import Place

pytestmark = pytest.mark.external

_A, _B = "https://ada{}@a.example/a/", "https://ada{}@a.example/b/"


@pytest.fixture
def place(helpers: Helpers, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Place:
    """No tool is asked for its login."""

    def verify(self, login, calls):
        yield from ()
        return self.plan(login, calls)

    monkeypatch.setattr(LoginVerifier, "verify", verify)
    return prepared(helpers, tmp_path)


def _write_urls(place: Place, *urls: str) -> Path:
    return place.write("pip.conf", "[global]\nextra-index-url =\n" + "".join(f"    {url}\n" for url in urls))


def _ask_as_pip(place: Place, url: str) -> str:
    """pip asks for the URL, and then for its host (``network/auth.py``, ``_get_new_credentials``)."""
    for service in (url.replace("ada{}@", ""), "a.example"):
        if password := place.run(["factorywager-keyring", "get", service, "ada"]):
            return password.strip()
    return ""


@pytest.mark.parametrize(
    ("tool", "text"),
    [
        ("pip", "[global]\nproxy = http://ada:made-up@a.example:3128\n"),
        ("pip", "[global]\nproxy =\n  http://ada:made-up@a.example:3128\n"),
        ("pip", "[global]\nfind-links = https://ada:made-up@a.example/wheels\n"),
        ("pip", "[global]\nindex-url = https://ada@corp.example:made-up@a.example/simple\n"),
        ("pip", f"[global]\nindex-url = https://ghp_{'madeUp7Qb' * 4}:x-oauth-basic@a.example/simple\n"),
        ("pip", "[global]\nindex-url = https://ada:made-up@A.example/simple\n"),
        ("uv", 'index-url = "https://ada:made-up@a.example:443/simple"\n'),
        ("uv", 'index-url = "https://:made-up@a.example/simple"\n'),
        ("uv", 'https-proxy = "http://ada:made-up@a.example:3128"\n'),
        ("uv", 'constraint-dependencies = ["x @ git+https://ada:made-up@a.example/x"]\n'),
    ],
)
def test_a_password_that_the_tool_would_not_ask_for_stays(place: Place, tool: str, text: str) -> None:
    file = place.write("pip.conf" if tool == "pip" else "uv.toml", text)
    said = done_by(place, tool)
    assert text.removeprefix("[global]\n") in file.read_text()
    assert f"{file}:{file.read_text().count(chr(10))}: this password stays in plaintext" in said
    assert "made-up" not in said
    assert "madeUp" not in said


def test_a_password_ends_at_the_last_at_sign(place: Place) -> None:
    file = _write_urls(place, _A.format(":head@tail"))
    assert "tail" not in done_by(place, "pip")
    assert _ask_as_pip(place, _A) == "head@tail"
    done_by(place, "pip", "--undo")
    assert _A.format(":head@tail") in file.read_text()


def test_undo_rejoins_a_password_that_1_8_2_split_without_showing_it(place: Place) -> None:
    file = _write_urls(place, _A.format("@tail"))
    file.write_text(file.read_text() + "# factorywager answers as `keyring`\nkeyring-provider = subprocess\n")
    assert place.helpers.command("set", "--service", "tail@a.example", "ada", stdin=b"head").status == 0
    assert "tail" not in done_by(place, "pip", "--undo")
    assert _A.format(":head@tail") in file.read_text()


def test_a_second_index_on_a_host_leaves_the_first_its_password(place: Place) -> None:
    file = _write_urls(place, _A.format(":one"))
    done_by(place, "pip")
    file.write_text(f"{file.read_text()}    {_B.format(':two')}\n")
    done_by(place, "pip")
    assert _ask_as_pip(place, _A) == "one"
    assert _ask_as_pip(place, _B) == "two"
    done_by(place, "pip", "--undo")
    assert file.read_text().split()[-2:] == [_A.format(":one"), _B.format(":two")]


def test_a_new_password_replaces_the_one_that_is_stored_for_its_url(place: Place) -> None:
    file = _write_urls(place, _A.format(":one"), _B.format(":two"))
    done_by(place, "pip")
    file.write_text(file.read_text().replace(_A.format(""), _A.format(":three")))
    done_by(place, "pip")
    assert _ask_as_pip(place, _A) == "three"
    assert _ask_as_pip(place, _B) == "two"


@pytest.mark.parametrize("login", ["made-up", "ada@corp.example:made-up"])
def test_an_undo_shows_no_secret_that_has_stayed_in_a_url(place: Place, login: str) -> None:
    _write_urls(place, f"https://{login}@a.example/")
    done_by(place, "pip")
    assert "made-up" not in done_by(place, "pip", "--undo")


def test_an_undo_names_a_stored_password_that_was_never_in_its_url(place: Place) -> None:
    _write_urls(place, _A.format(""))
    done_by(place, "pip")
    assert place.helpers.command("set", "--service", "a.example", "ada", stdin=b"made-up").status == 0
    assert json.loads(integrate(place, "pip", "--undo", "--json").out)["omitted"] == ["ada of a.example"]


def test_a_changed_line_shows_no_secret_of_its_other_url(place: Place) -> None:
    _write_urls(place, f"{_A.format(':one')} https://ghp_{'madeUp7Qb' * 4}@b.example/")
    assert "madeUp" not in done_by(place, "pip")
    assert "madeUp" not in done_by(place, "pip", "--undo")


def test_pip_s_setup_says_that_the_server_must_answer_401(place: Place) -> None:
    _write_urls(place, _A.format(":one"))
    assert "only after a 401" in done_by(place, "pip")


@pytest.mark.parametrize(
    ("tool", "login", "is_preferred"),
    [
        ("pip", "bob password x", True),
        ("uv", "ada password x", True),
        ("uv", "bob password x", False),
        ("pip", "ada password one", False),
    ],
)
def test_a_setup_warns_if_netrc_wins(place: Place, tool: str, login: str, is_preferred: bool) -> None:
    place.helpers.env["NETRC"] = str(place.write("netrc", f"machine a.example login {login}\n"))
    _write_urls(place, _A.format(":one"))
    place.write("uv.toml", f'index-url = "{_A.format(":one")}"\n')
    assert ("has another login for a.example" in done_by(place, tool)) == is_preferred


@pytest.mark.parametrize("fails", [False, True])
def test_python_keyring_keeps_its_own_password(
    place: Place, keyring: GnomeKeyring, monkeypatch: pytest.MonkeyPatch, fails: bool
) -> None:
    from keyring.backends import SecretService

    def fail(*_: object) -> None:
        raise PlatformError("no login")

    keyring.start().bus.enter(monkeypatch)
    place.helpers.env.update(FACTORYWAGER_STORE="secret-service", DBUS_SESSION_BUS_ADDRESS=keyring.bus.address)
    theirs = SecretService.Keyring()
    theirs.set_password("a.example", "ada", "of-twine")
    _write_urls(place, _A.format(":of-pip"))
    if fails:
        monkeypatch.setattr(LoginVerifier, "verify", fail)

    done = integrate(place, "pip")
    assert (done.status != 0) == fails
    assert "history" not in done.err
    assert theirs.get_password("a.example", "ada") == "of-twine"
    assert _ask_as_pip(place, _A) == ("of-twine" if fails else "of-pip")
