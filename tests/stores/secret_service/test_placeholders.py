"""KeePassXC expands placeholders in a text, so a value that has one is stored as bytes. With the real program."""

import pytest

from factorywager import Secret, Secrets
from factorywager.errors import CanceledError, PlatformError
from harness.bun import Bun
from harness.servers.keepassxc import KeePassXC
from harness.servers.raw_service import bun_attributes

from .verbs import SERVICE

pytestmark = [pytest.mark.external, pytest.mark.long]

# From `placeholderType` in KeePassXC's source. The last four are newer than 2.7.4.
_PLACEHOLDERS = [
    *("TITLE", "UserName", "password", "NOTES", "TOTP", "url", "DB_DIR", "S:name", "S:a b"),
    *(f"URL:{part}" for part in ("RMVSCM", "WITHOUTSCHEME", "SCM", "SCHEME", "HOST", "PORT", "PATH", "QUERY")),
    *(f"url:{part}" for part in ("fragment", "userinfo", "username", "password")),
    *(
        f"DT_{zone}{part}"
        for zone in ("", "UTC_")
        for part in ("SIMPLE", "YEAR", "MONTH", "DAY", "HOUR", "MINUTE", "SECOND")
    ),
    *("UUID", "TIMEOTP", "T-CONV:/a/hex/", "t-replace-rx:/a/a/b/"),
]
_TEXTS = ["{id}", "{urls}", "{URL:other}", "{s:name}", "{REF:none}", '{"url": "a", "title": {"b": 1}}', "{url", "{}"]


@pytest.fixture
def keepassxc(bus):
    daemon = KeePassXC(bus).start()
    yield daemon
    daemon.stop()


@pytest.fixture
def secrets(keepassxc):
    with Secrets("secret-service", interactive=False, timeout=60) as secrets:
        yield secrets


@pytest.mark.smoke
def test_value_with_a_placeholder_is_read_back_unchanged_and_others_stay_text(keepassxc, secrets):
    secrets.set(SERVICE, "token", "first")
    with keepassxc.raw() as raw:
        (item,) = raw.search(bun_attributes(SERVICE, "token"))
        for placeholder in _PLACEHOLDERS:
            secrets.set(SERVICE, "token", f"é={{{placeholder}}}&b")
            assert raw.secret(item)[2:] == (f"é={{{placeholder}}}&b".encode(), "application/octet-stream")
        for text in _TEXTS:
            secrets.set(SERVICE, "token", text)
            assert raw.secret(item)[2:] == (text.encode(), "text/plain")


def test_bun_reads_a_value_with_a_placeholder(bus, secrets):
    value = "https://a.test/é?key=K9x&url={url}"
    secrets.set(SERVICE, "url", value)
    assert secrets.get(SERVICE, "url") == value
    assert Bun(bus.env).get(SERVICE, "url") == value


@pytest.mark.smoke
def test_field_reference_is_refused_without_a_change_and_near_misses_are_stored(keepassxc, secrets):
    secrets.set(SERVICE, "token", "one")
    for value in (b"p{REF:P@I:1}x", b"{url}{ref:u@o:a\nb}", b"\xff{REF:P@T:token}"):
        with pytest.raises(PlatformError, match="field references"):
            secrets.set(SERVICE, "token", Secret(value))
        with pytest.raises(CanceledError, match="field references"):
            secrets.set(SERVICE, "new", Secret(value))
    with pytest.raises(CanceledError, match="field references"):
        secrets.set(SERVICE, "{REF:P@I:1}", "one")
    assert secrets.get(SERVICE, "token") == "one"

    with keepassxc.raw() as raw:
        (item,) = raw.search({"service": SERVICE})
        for value in (b"{REF:P@I:}", b"{REF:O@I:1}", b"{REF:P@X:1}", b"{REF:P@I:1"):
            secrets.set(SERVICE, "token", Secret(value))
            assert raw.secret(item)[2] == value
