"""A client certificate that is given as text, as in a kubeconfig."""

import os
import ssl
import sys
from pathlib import Path

import pytest

from factorywager.system.http_network import load_client_certificate
from harness.servers.web_server import Authority


@pytest.mark.skipif(sys.platform != "linux", reason="only Linux has files in memory")
def test_client_certificate_loads_without_memfd_create(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    certificate, key = (Path(each).read_text() for each in Authority(tmp_path).issue("client"))
    monkeypatch.delattr(os, "memfd_create", raising=False)
    load_client_certificate(ssl.create_default_context(), certificate, key)
