"""What only kubectl's protocol has: its versions, and client certificates."""

import json
from base64 import b64encode
from collections.abc import Iterator
from pathlib import Path

import pytest

from factorywager.addons.integrations.setup import kubectl as kubectl_files
from harness.servers.guarded_server import GuardedServer
from harness.servers.web_server import Authority

from .conftest import Helpers
from .integrating import prepared
from .programs import PROGRAMS, Place, kubectl, kubectl_path


@pytest.fixture
def server(tmp_path: Path) -> Iterator[GuardedServer]:
    server = PROGRAMS["kubectl"].serve(tmp_path)
    yield server
    server.stop()


@pytest.mark.long
def test_kubectl_gets_its_token_with_api_v1_and_v1beta1(
    helpers: Helpers, server: GuardedServer, tmp_path: Path
) -> None:
    helpers.set("kubectl:work", "made-up")
    for version in ("v1", "v1beta1"):
        (tmp_path / version).mkdir()
        assert '"major"' in kubectl(Place(helpers, tmp_path / version), server, version)


@pytest.mark.external
def test_kubectl_authenticates_with_a_stored_client_certificate(helpers: Helpers, tmp_path: Path) -> None:
    authority = Authority(tmp_path)
    server = GuardedServer(lambda _: b"", authority.server(clients=True), challenge="X-Other: 1")
    try:
        certificate, key = (Path(name).read_text() for name in authority.issue("client"))
        helpers.set("kubectl:work", f"{key}{certificate}")
        (tmp_path / "work").mkdir()
        kubectl(Place(helpers, tmp_path / "work"), server)
        assert server.requests  # a client without a certificate gets no further than the handshake
    finally:
        server.stop()


@pytest.mark.external
def test_integrate_moves_both_the_token_and_the_client_key_of_one_kubectl_user(
    helpers: Helpers, tmp_path: Path
) -> None:
    """`az aks get-credentials` writes such a user."""
    place = prepared(helpers, tmp_path)
    authority = Authority(tmp_path)
    certificate, key = (b64encode(Path(name).read_bytes()).decode() for name in authority.issue("client"))
    server = GuardedServer(lambda _: b"{}", authority.server(clients=True))
    try:
        text = (
            f"clusters:\n- name: k\n  cluster: {{server: '{server.url}', insecure-skip-tls-verify: true}}\n"
            "current-context: c\ncontexts:\n- name: c\n  context: {cluster: k, user: work}\n"
            f"users:\n- name: work\n  user:\n    client-certificate-data: {certificate}\n"
            f"    client-key-data: {key}\n    token: 0made0up\n"
        )
        file = place.write("kubeconfig", text)
        place.fw("integrate kubectl")
        assert key not in file.read_text()
        assert "0made0up" not in file.read_text()
        place.run([kubectl_path(), "get", "--raw", "/version"])
        assert "Bearer 0made0up" in repr(server.said)  # after a handshake that needs the certificate
    finally:
        server.stop()
    place.fw("integrate kubectl --undo")
    assert file.read_text() == text


def test_a_certificate_without_its_key_is_refused(helpers: Helpers) -> None:
    helpers.set("kubectl:https://example.com", "-----BEGIN CERTIFICATE-----\nMADEUP\n-----END CERTIFICATE-----\n")
    info = {"apiVersion": "client.authentication.k8s.io/v1", "spec": {"cluster": {"server": "https://example.com"}}}
    done = helpers.command.fw("helper kubectl", env={"KUBERNETES_EXEC_INFO": json.dumps(info) + "\n"}, status=14)
    assert done.out == b""
    assert "both a certificate and its private key" in done.err
    assert "MADEUP" not in done.err


def test_integrate_moves_tokens_from_every_file_in_the_kubeconfig_variable() -> None:
    """Kubectl reads them all; of two users of one name, the first file's."""
    text = "users:\n- name: {}\n  user:\n    token: {}\n"
    paths = kubectl_files.paths({"KUBECONFIG": ":/a:/b:/none"}, "/home/me", bool)
    assert paths == ["/a", "/b", "/none"]
    both = text.format("mine", "made-up-1") + text.format("work", "made-up-2").removeprefix("users:\n")
    made = kubectl_files.change(paths, [text.format("work", "made-up-3"), both, None], (), "")
    assert made.values == {"kubectl:work": "made-up-3", "kubectl:mine": "made-up-1"}
    assert "made-up" not in str(made.texts[0])
    assert "made-up-2" in str(made.texts[1])  # which kubectl does not use
    assert made.texts[2] is None
    named = kubectl_files.change(paths, [text.format("work", "made-up-3"), both, None], ["mine"], "")
    assert named.values == {"kubectl:mine": "made-up-1"}
