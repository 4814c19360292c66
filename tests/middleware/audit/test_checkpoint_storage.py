"""Checkpoints leave the machine: to a repository, and with the stamp of a real authority (openssl ts)."""

import subprocess
from collections.abc import Iterator
from pathlib import Path

import pytest

from factorywager.middleware.audit.checkpoint_storage import CHECKPOINT_GIT_REF
from harness.in_process import fw
from harness.parts import require
from harness.runner import git
from harness.servers.web_server import WebServer
from middleware.audit.workshop import turned_on, write

pytestmark = pytest.mark.external

_AUTHORITY = """
[tsa]
default_tsa = one
[one]
serial = {folder}/serial
signer_cert = {folder}/tsa.pem
signer_key = {folder}/tsa.key
signer_digest = sha256
default_policy = 1.2.3.4.1
digests = sha256
ess_cert_id_alg = sha256
[made]
extendedKeyUsage = critical,timeStamping
[request]
distinguished_name = name
[name]
"""


@pytest.fixture(autouse=True)
def vault(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> None:
    monkeypatch.chdir(tmp_path)
    turned_on()
    write(20)


@pytest.fixture
def authority(tmp_path: Path) -> Iterator[WebServer]:
    """An authority that stamps what it is asked to, with openssl."""
    (openssl,) = require("openssl")
    folder = tmp_path / "authority"
    folder.mkdir()
    (folder / "serial").write_text("01\n")
    (folder / "config").write_text(_AUTHORITY.format(folder=folder))
    made = "req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 2 -subj /CN=made-up -extensions made"
    files = ["-config", f"{folder}/config", "-keyout", f"{folder}/tsa.key", "-out", f"{folder}/tsa.pem"]
    subprocess.run([openssl, *made.split(), *files], check=True, capture_output=True, timeout=60)

    def answer(connection: object) -> None:
        (folder / "query").write_bytes(server.requests[-1].partition(b"\r\n\r\n")[2])
        argv = [openssl, "ts", "-reply", "-config", f"{folder}/config", "-queryfile", f"{folder}/query"]
        body = subprocess.run(argv, check=True, capture_output=True, timeout=60).stdout
        connection.sendall(b"HTTP/1.1 200 OK\r\nContent-Length: %d\r\n\r\n" % len(body) + body)  # type: ignore[attr-defined]

    server = WebServer(answer)
    yield server
    server.stop()


def test_checkpoint_timestamp_verifies_with_openssl(authority: WebServer, tmp_path: Path) -> None:
    fw("audit checkpoint --output note --stamp", authority.url)
    words = f"ts -verify -data note -in note.tsr -CAfile {tmp_path}/authority/tsa.pem"
    checked = subprocess.run([require("openssl")[0], *words.split()], capture_output=True, text=True, timeout=60)
    assert "Verification: OK" in checked.stdout + checked.stderr
    fw("audit verify --checkpoint note")


def test_checkpoint_fails_if_the_timestamp_authority_rejects_the_request() -> None:
    refused = b"\x30\x05\x30\x03\x02\x01\x02"
    head = b"HTTP/1.1 200 OK\r\nContent-Length: 7\r\n\r\n"
    server = WebServer(lambda connection: connection.sendall(head + refused))
    try:
        done = fw("audit checkpoint --output note --stamp", server.url, status=17)
    finally:
        server.stop()
    assert "did not return a valid timestamp" in done.err
    fw("audit checkpoint --stamp", server.url, status=2)


@pytest.mark.parametrize("algorithm", ["sha1", "sha256"])
def test_audit_checkpoint_with_git_option_commits_to_a_separate_ref_and_not_to_a_branch(
    tmp_path: Path, algorithm: str
) -> None:
    require("git")
    fw("audit checkpoint --git .", status=17)  # there is no repository
    git(tmp_path, f"init --quiet --object-format={algorithm}")
    for _ in range(2):
        write(5)
        fw("audit checkpoint --git .")
    assert len(git(tmp_path, "log --format=%s", CHECKPOINT_GIT_REF).text.splitlines()) == 2
    assert git(tmp_path, "status --porcelain --branch").text.startswith("## No commits yet")
    Path("note").write_text(git(tmp_path, f"show {CHECKPOINT_GIT_REF}:checkpoint").text)
    assert "records covered by the checkpoint are intact" in fw("audit verify --checkpoint note").text


def test_verify_checks_a_checkpoint_with_the_given_public_key(tmp_path: Path) -> None:
    fw("audit checkpoint --output note")
    Path("own.pem").write_bytes(fw("audit prove --public-key").out)
    elsewhere = {"FACTORYWAGER_HOME": str(tmp_path / "other")}
    Path("other.pem").write_bytes(fw("audit prove --public-key", env=elsewhere).out)
    assert "are intact" in fw("audit verify --checkpoint note --key own.pem").text
    fw("audit verify --checkpoint note --key other.pem", status=7)
