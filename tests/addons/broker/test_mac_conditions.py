"""What a broker meets on a Mac: linked CA files, a sweep of temporary files, and few open files."""

import asyncio
import shutil
import socket
import subprocess
import sys
from collections.abc import Iterator
from contextlib import closing
from pathlib import Path

import pytest

from factorywager.addons.broker import session
from factorywager.addons.broker.endpoint import BrokerEndpoint
from harness.brokered import API, BrokerProject, Services
from harness.process import eventually

pytestmark = pytest.mark.external


@pytest.fixture
def shop(own_environment: None, tmp_path: Path) -> Iterator[BrokerProject]:
    services = Services(tmp_path)
    yield BrokerProject(tmp_path, services)
    services.stop()


def test_a_linked_ca_file_is_trusted(shop: BrokerProject, tmp_path: Path) -> None:
    link = tmp_path / "link.pem"
    link.symlink_to(shop.services.authority.file)
    request = f'curl -sS -H "Authorization: Bearer $GITHUB_TOKEN" https://{API}/user'
    done = shop.behind("sh", "-c", request, env={"SSL_CERT_FILE": str(link)})
    assert done.out == b'{"login": "ada"}', done.err


def test_broker_accepts_150_connections_despite_a_soft_limit_of_256_open_files(shop: BrokerProject) -> None:
    client = """
import base64, http.client, os, resource, urllib.parse
proxy = urllib.parse.urlsplit(os.environ["HTTPS_PROXY"])
login = base64.b64encode(f"{proxy.username}:{proxy.password}".encode()).decode()
context = http.client.ssl.create_default_context()
connections = [http.client.HTTPSConnection(proxy.hostname, proxy.port, context=context, timeout=60) for _ in range(150)]
for connection in connections:
    connection.set_tunnel("other.example.test", 443, {"Proxy-Authorization": f"Basic {login}"})
    connection.connect()
print(len(connections), resource.getrlimit(resource.RLIMIT_NOFILE)[0])
"""
    argv = ["prlimit", "--nofile=256:", sys.executable, "-m", "harness.brokered"]
    argv += shop.words(sys.executable, "-c", client)
    env = shop.env | {"PYTHONPATH": str(Path(__file__).parents[2])}
    done = subprocess.run(argv, env=env, cwd=shop.directory, capture_output=True, text=True, timeout=300, check=False)
    assert done.stdout == "150 256\n", done.stderr


def test_deleted_ca_bundle_is_written_again(
    own_environment: None, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    from factorywager.system.supervision.files import FolderFiles

    monkeypatch.setattr(session, "_FLUSH_INTERVAL", 0)
    with closing(FolderFiles(base=str(tmp_path))) as folder, socket.create_server(("127.0.0.1", 0)) as listener:
        endpoint = BrokerEndpoint(folder, listener)
        bundle = Path(endpoint.answer["file"])
        before = bundle.read_bytes()
        shutil.rmtree(bundle.parent)
        serving = session.BrokerSession(endpoint, {})
        serving.serve(lambda: asyncio.to_thread(eventually, bundle.exists, "the bundle"))
        assert bundle.read_bytes() == before
