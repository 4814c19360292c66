"""A remark warns where curl reads a netrc file unlike Python. curl sends what it read to this machine."""

import subprocess
from collections.abc import Callable, Iterator
from pathlib import Path

import pytest
from hypothesis import HealthCheck, given, settings
from hypothesis import strategies as st

from factorywager.errors import CorruptError
from factorywager.formats.registry import by_name
from harness.parts import require
from harness.servers.web_server import WebServer
from harness.web_request import says

pytestmark = pytest.mark.external

Curl = Callable[[str], str | None]

_ALPHABET = "ab \t\v\f\r\n\xa0\x85\u2028\"'`\\n#$="
_TEXTS = st.builds(
    "{}machine 127.0.0.1{}login u{}password {}{}".format,
    st.sampled_from(["", "# c\n", "\ufeff"]),
    st.sampled_from([" ", "\t", "\n", "\r\n"]),
    st.sampled_from([" ", "\t", "\n"]),
    st.one_of(st.text(_ALPHABET, max_size=5), st.builds('"{}"'.format, st.text(_ALPHABET, max_size=4))),
    st.sampled_from(["z\n", "\n", " # c\n"]),
)
PARTED = {
    "a backslash": "machine 127.0.0.1 login u password a\\\\b\n",
    "a line break that is escaped": 'machine 127.0.0.1 login u password "a\\nb"\n',
    "a form feed": "machine 127.0.0.1 login u password a\fb\n",
    "a byte-order mark": "\ufeffmachine 127.0.0.1 login u password a\n",
    "a hash": "machine 127.0.0.1 login u password #a\n",
    "another line": "machine 127.0.0.1 login u password \na\n",
    "several lines": 'machine 127.0.0.1 login u password "a\nb"\n',
}


@pytest.fixture(scope="module")
def curl(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Curl]:
    """The password that curl sends with this file; ``None`` if it sends none."""
    (program,) = require("curl")
    file = tmp_path_factory.mktemp("curl") / "netrc"
    server = WebServer(says(b"HTTP/1.1 204 No Content\r\n\r\n"))

    def read(text: str) -> str | None:
        file.write_bytes(text.encode())
        server.requests.clear()
        subprocess.run([program, "-q", "-s", "--netrc-file", str(file), server.url], timeout=60, check=False)
        accounts = server.accounts
        return accounts[-1].partition(":")[2] if accounts else None

    yield read
    server.stop()


@pytest.mark.long
@settings(max_examples=150, suppress_health_check=[HealthCheck.function_scoped_fixture])
@given(_TEXTS)
def test_netrc_password_is_read_as_curl_does_or_gets_a_warning(curl: Curl, text: str) -> None:
    try:
        found = {one.key: one for one in by_name("netrc").read(text.encode(), ".netrc", {})}['"127.0.0.1".password']
    except CorruptError:
        return
    assert curl(text) == found.value or any("curl" in remark for remark in found.remarks)


@pytest.mark.parametrize("text", PARTED.values(), ids=PARTED)
def test_password_that_curl_reads_differently_gets_a_warning(curl: Curl, text: str) -> None:
    found = {one.key: one for one in by_name("netrc").read(text.encode(), ".netrc", {})}['"127.0.0.1".password']
    assert curl(text) != found.value
    assert any("curl" in remark for remark in found.remarks)


def test_password_that_curl_reads_identically_gets_no_warning(curl: Curl, tmp_path: Path) -> None:
    text = 'machine 127.0.0.1 login u account x password "a b\'c"\n'
    found = {one.key: one for one in by_name("netrc").read(text.encode(), ".netrc", {})}['"127.0.0.1".password']
    assert (curl(text), found.remarks) == (found.value, ())
