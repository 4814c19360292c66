"""An agent or a proxy of OpenBao's has a token of its own: behind it, a user needs none."""

import os
from collections.abc import Callable, Iterator
from pathlib import Path

import pytest

from factorywager.blocking import Secrets
from factorywager.errors import AccessDeniedError, AuthenticationError
from factorywager.stores.openbao.store import OpenBaoStore
from harness.process import Process, eventually
from harness.servers.openbao import TOKEN, Api, Development
from harness.servers.ports import free_ports

pytestmark = pytest.mark.external

SERVICE = "com.example.agent"


class Agent:
    """OpenBao's own proxy, which adds its token to requests without one."""

    def __init__(self, server: Development, home: Path, token: str) -> None:
        (port,) = free_ports(1)
        self.url = f"http://127.0.0.1:{port}"
        (home / "token").write_text(token)
        config = home / "proxy.hcl"
        config.write_text(f"""
            vault {{ address = "{server.address}" }}
            auto_auth {{ method "token_file" {{ config = {{ token_file_path = "{home}/token" }} }} }}
            api_proxy {{ use_auto_auth_token = true }}
            listener "tcp" {{
              address = "127.0.0.1:{port}"
              tls_disable = true
            }}
        """)
        environment = {"PATH": os.environ["PATH"], "HOME": str(home)}
        self.process = Process([server.program, "proxy", f"-config={config}"], env=environment)
        api = Api(port)
        eventually(
            lambda: api("GET", "auth/token/lookup-self")[0] == 200 or not self.process.running, "it has its token"
        )
        assert self.process.running, "\n".join(self.process.lines + self.process.errors)


@pytest.fixture
def start(server: Development, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[Callable[[str], Agent]]:
    for name in ("BAO_TOKEN", "VAULT_TOKEN", "BAO_ADDR", "VAULT_ADDR"):
        monkeypatch.delenv(name, raising=False)
    started: list[Agent] = []

    def begin(token: str = TOKEN) -> Agent:
        started.append(Agent(server, tmp_path, token))
        return started[-1]

    yield begin
    for agent in started:
        agent.process.stop()


@pytest.mark.parametrize("variable", ["VAULT_ADDR", "VAULT_AGENT_ADDR", "BAO_AGENT_ADDR"])
def test_store_works_without_a_token_through_an_openbao_agent(
    start: Callable[..., Agent], monkeypatch: pytest.MonkeyPatch, variable: str
) -> None:
    if "AGENT" in variable:
        monkeypatch.setenv("VAULT_ADDR", "http://127.0.0.1:1")  # the agent comes first
    monkeypatch.setenv(variable, start().url)
    with Secrets(OpenBaoStore(), service=SERVICE, interactive=False, timeout=60) as secrets:
        secrets.set("token", "made-up")
        assert secrets.get("token") == "made-up"


def test_denial_through_an_agent_is_reported_as_a_policy_error(
    start: Callable[..., Agent], server: Development, monkeypatch: pytest.MonkeyPatch
) -> None:
    token = server.api("POST", "auth/token/create", {"policies": ["default"]})[1]["auth"]["client_token"]
    monkeypatch.setenv("BAO_ADDR", start(token).url)
    with (
        Secrets(OpenBaoStore(), service=SERVICE, interactive=False, timeout=60) as secrets,
        pytest.raises(AccessDeniedError, match="policies"),
    ):
        secrets.get("token")


def test_get_without_a_token_or_agent_raises_authentication_error_suggesting_bao_login(
    start: Callable[..., Agent], server: Development, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("BAO_ADDR", server.address)
    with (
        Secrets(OpenBaoStore(), service=SERVICE, interactive=False, timeout=60) as secrets,
        pytest.raises(AuthenticationError, match="no OpenBao token") as caught,
    ):
        secrets.get("token")
    assert "bao login" in caught.value.hint
