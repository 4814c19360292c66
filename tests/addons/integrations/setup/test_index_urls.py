"""The passwords in pip's and uv's URLs: which ones move, which one each URL then gets, and what is shown."""

from pathlib import Path

import pytest

from factorywager.addons.integrations.setup.verification import LoginVerifier
from factorywager.errors import PlatformError
from harness.servers.gnome_keyring import GnomeKeyring

from .conftest import Helpers
from .integrating import prepared
from .programs import Place

pytestmark = pytest.mark.external

_A, _B = "https://ada{}@a.example/a/", "https://ada{}@a.example/b/"
_TOKEN = "madeUp7Qb4Rt9Kp2Vx6Ws8Lm3Zc"


@pytest.fixture
def place(helpers: Helpers, tmp_path: Path, unasked: None) -> Place:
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
def test_integrate_keeps_and_reports_a_url_password_that_pip_or_uv_would_not_get_from_keyring(
    place: Place, tool: str, text: str
) -> None:
    file = place.write("pip.conf" if tool == "pip" else "uv.toml", text)
    said = place.fw("integrate", tool).output
    assert text.removeprefix("[global]\n") in file.read_text()
    assert f"{file}:{file.read_text().count(chr(10))}: this password stays in plaintext" in said
    assert "made-up" not in said
    assert "madeUp" not in said


@pytest.mark.parametrize(
    ("tool", "text"),
    [
        ("pip", "[global]\nindex-url = https://{}@a.example/simple\n"),
        ("pip", "[global]\nindex-url = https://{}:@a.example/simple\n"),
        ("uv", 'index-url = "https://{}@a.example/simple"\n'),
        ("uv", 'constraint-dependencies = ["x @ git+https://{}@a.example/x"]\n'),
    ],
)
def test_integrate_keeps_and_reports_a_token_in_the_place_of_a_url_s_user(place: Place, tool: str, text: str) -> None:
    file = place.write("pip.conf" if tool == "pip" else "uv.toml", text.format(_TOKEN))
    said = place.fw("integrate", tool).output
    assert _TOKEN in file.read_text()
    assert f"{file}:{file.read_text().count(chr(10))}: this token stays in plaintext" in said
    assert _TOKEN not in said


def test_integrate_does_not_take_a_user_for_a_token_if_it_has_a_password_or_is_a_name(place: Place) -> None:
    _write_urls(place, f"https://{_TOKEN}:made-up@a.example/a/", "https://gitlab+deploy-token-12345@b.example/")
    for _ in ("moving", "moved"):
        assert "stays in plaintext" not in place.fw("integrate pip").output


def test_integrate_pip_moves_the_whole_url_password_if_it_contains_an_at_sign(place: Place) -> None:
    file = _write_urls(place, _A.format(":head@tail"))
    assert "tail" not in place.fw("integrate pip").output
    assert _ask_as_pip(place, _A) == "head@tail"
    place.fw("integrate pip --undo")
    assert _A.format(":head@tail") in file.read_text()


def test_integrate_undo_silently_rejoins_a_password_that_release_1_8_2_split_at_an_at_sign(place: Place) -> None:
    file = _write_urls(place, _A.format("@tail"))
    file.write_text(file.read_text() + "# factorywager answers as `keyring`\nkeyring-provider = subprocess\n")
    place.helpers.command.fw("set --service tail@a.example ada", stdin="head")
    assert "tail" not in place.fw("integrate pip --undo").output
    assert _A.format(":head@tail") in file.read_text()


def test_integrate_pip_keeps_separate_passwords_for_two_indexes_on_one_host(place: Place) -> None:
    file = _write_urls(place, _A.format(":one"))
    place.fw("integrate pip")
    file.write_text(f"{file.read_text()}    {_B.format(':two')}\n")
    place.fw("integrate pip")
    assert _ask_as_pip(place, _A) == "one"
    assert _ask_as_pip(place, _B) == "two"
    place.fw("integrate pip --undo")
    assert file.read_text().split()[-2:] == [_A.format(":one"), _B.format(":two")]


def test_rerunning_integrate_pip_replaces_only_the_stored_password_of_the_edited_url(place: Place) -> None:
    file = _write_urls(place, _A.format(":one"), _B.format(":two"))
    place.fw("integrate pip")
    file.write_text(file.read_text().replace(_A.format(""), _A.format(":three")))
    place.fw("integrate pip")
    assert _ask_as_pip(place, _A) == "three"
    assert _ask_as_pip(place, _B) == "two"


@pytest.mark.parametrize("login", ["made-up", "ada@corp.example:made-up"])
def test_integrate_undo_does_not_print_a_secret_that_was_left_in_an_index_url(place: Place, login: str) -> None:
    _write_urls(place, f"https://{login}@a.example/")
    place.fw("integrate pip")
    assert "made-up" not in place.fw("integrate pip --undo").output


def test_integrate_undo_lists_a_stored_password_as_omitted_if_the_url_never_had_it(place: Place) -> None:
    _write_urls(place, _A.format(""))
    place.fw("integrate pip")
    place.helpers.command.fw("set --service a.example ada", stdin="made-up")
    assert place.fw("integrate pip --undo --json").json()["omitted"] == ["ada of a.example"]


def test_integrate_output_hides_the_token_of_a_second_url_on_the_edited_config_line(place: Place) -> None:
    _write_urls(place, f"{_A.format(':one')} https://ghp_{'madeUp7Qb' * 4}@b.example/")
    assert "madeUp" not in place.fw("integrate pip").output
    assert "madeUp" not in place.fw("integrate pip --undo").output


def test_integrate_pip_notes_that_pip_asks_for_the_password_only_after_a_401_response(place: Place) -> None:
    _write_urls(place, _A.format(":one"))
    assert "only after a 401" in place.fw("integrate pip").output


@pytest.mark.parametrize(
    ("tool", "login", "is_preferred"),
    [
        ("pip", "bob password x", True),
        ("uv", "ada password x", True),
        ("uv", "bob password x", False),
        ("pip", "ada password one", False),
    ],
)
def test_integrate_warns_if_pip_or_uv_would_prefer_a_different_login_from_netrc(
    place: Place, tool: str, login: str, is_preferred: bool
) -> None:
    place.helpers.env["NETRC"] = str(place.write("netrc", f"machine a.example login {login}\n"))
    _write_urls(place, _A.format(":one"))
    place.write("uv.toml", f'index-url = "{_A.format(":one")}"\n')
    assert ("has another login for a.example" in place.fw("integrate", tool).output) == is_preferred


@pytest.mark.parametrize("fails", [False, True])
def test_integrate_pip_does_not_overwrite_a_password_stored_by_python_keyring(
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

    done = place.fw("integrate pip", status=PlatformError.exit_status if fails else 0)
    assert "history" not in done.err
    assert theirs.get_password("a.example", "ada") == "of-twine"
    assert _ask_as_pip(place, _A) == ("of-twine" if fails else "of-pip")
