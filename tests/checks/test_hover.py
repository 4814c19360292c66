"""What an editor shows for the library's main names, from pyright's language server."""

import json
import os
import subprocess
import sys
from pathlib import Path

import pytest

from harness.parts import require_package

PROGRAMS = Path(sys.executable).parent
HOVERS = {
    "Secrets": "Read and write the secrets in a store.",
    "FactoryWagerConfig": "fall back to environment variables",
    "Secrets().get": "get(service, name)",
    "Secrets().set": "set(service, name, value)",
    "Secrets().delete": "delete(service, name)",
    "Secrets().get_many": "Missing secrets are omitted.",
    "secrets.get": "get(service, name)",
    "secrets.set": "set(service, name, value)",
    "secrets.delete": "delete(service, name)",
    "FactoryWagerConfig().get_api_token": "TIER_API_TOKEN",
    "FactoryWagerSecretsManager().store_securely": "Store a secret",
}


def _send(server: subprocess.Popen[bytes], **message: object) -> None:
    body = json.dumps({"jsonrpc": "2.0", **message}).encode()
    server.stdin.write(b"Content-Length: %d\r\n\r\n%b" % (len(body), body))
    server.stdin.flush()


def _request(server: subprocess.Popen[bytes], method: str, **params: object) -> dict:
    _send(server, id=1, method=method, params=params)
    while True:
        length = int(server.stdout.readline().partition(b":")[2])
        server.stdout.readline()
        message = json.loads(server.stdout.read(length))
        if "method" not in message:
            return message["result"]


@pytest.mark.long
@pytest.mark.smoke
def test_the_main_classes_and_methods_have_hover_text(tmp_path: Path) -> None:
    require_package("pyright")
    imports = "from factorywager import FactoryWagerConfig, FactoryWagerSecretsManager, Secrets, secrets"
    document = {"uri": (tmp_path / "app.py").as_uri()}
    opened = {**document, "languageId": "python", "version": 1, "text": "\n".join([imports, *HOVERS])}
    env = {**os.environ, "PATH": f"{PROGRAMS}{os.pathsep}{os.environ['PATH']}"}
    argv = [PROGRAMS / "pyright-langserver", "--stdio"]
    with subprocess.Popen(argv, env=env, stdin=subprocess.PIPE, stdout=subprocess.PIPE) as server:
        _request(server, "initialize", processId=None, rootUri=tmp_path.as_uri(), capabilities={})
        _send(server, method="initialized", params={})
        _send(server, method="textDocument/didOpen", params={"textDocument": opened})
        for line, (code, expected) in enumerate(HOVERS.items(), 1):
            position = {"line": line, "character": len(code) - 1}
            hover = _request(server, "textDocument/hover", textDocument=document, position=position)
            assert expected in hover["contents"]["value"], code
