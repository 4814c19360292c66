"""One use of each larger feature of the support matrix, in the Darwin-like setting."""

import json
import sys
from collections.abc import Callable
from pathlib import Path
from subprocess import CompletedProcess
from tempfile import TemporaryDirectory

import pytest

from harness.brokered import API, PROJECT, TOKEN, Services
from harness.platforms.darwin_like import DarwinLike
from harness.servers.openbao import Development
from harness.shell import Question

pytestmark = pytest.mark.long

Mac = Callable[..., CompletedProcess[str]]
SECRET, PHRASE = "made-up-9f8Qz7Lk2Xw4", "made-up-words-of-a-phrase"
TESTS = Path(__file__).parents[2]


def _read(mac: Mac, *argv: str, stdin: str = "") -> str:
    done = mac(*argv, stdin=stdin)
    assert done.returncode == 0, done.stdout + done.stderr
    return done.stdout


@pytest.fixture
def shop(mac: Mac, tmp_path: Path) -> Path:
    (tmp_path / "shop/.env").write_text(f"API_TOKEN={SECRET}\n")
    _read(mac, "fw", "import", "--yes")
    return tmp_path / "shop"


def test_a_protected_secret_needs_its_passphrase(mac: Mac, shop: Path, darwin_like: DarwinLike) -> None:
    _read(mac, "sh", "-ec", f"umask 077; echo {PHRASE} > ~/phrase; fw protect API_TOKEN --passphrase-file ~/phrase")
    assert SECRET not in mac("fw", "get", "API_TOKEN", "--no-input").stdout
    shell = darwin_like.open_shell({"HOME": str(shop.parent), "SSH_TTY": "/dev/tty"}, shop)
    shown = shell.type("fw run -- printenv API_TOKEN", [Question("assphrase: ", PHRASE)])
    shell.close()
    assert SECRET in shown.text


def test_openbao_is_reached_over_tls(mac: Mac, tmp_path: Path) -> None:
    server = Development(tmp_path)
    try:
        settings = (f"BAO_ADDR={server.secure_address}", f"BAO_CACERT={server.authority.file}")
        fw = ("env", *settings, f"BAO_TOKEN={server.api.token}", "fw", "--store", "openbao")
        _read(mac, *fw, "set", "token", stdin=SECRET)
        assert _read(mac, *fw, "get", "token").strip() == SECRET
    finally:
        server.stop()


@pytest.mark.parametrize(
    ("host", "program"),
    [("github", "gh"), ("vercel --environment preview", "vercel"), ("cloudflare", "wrangler"), ("fly", "fly")],
)
def test_push_calls_a_mock_of_the_host_s_cli(host: str, program: str, mac: Mac, shop: Path, tmp_path: Path) -> None:
    state, mock = tmp_path / "host.json", tmp_path / "bin" / program
    state.write_text(json.dumps({"secrets": {}, "faults": {}, "calls": [], "time": 0}))
    mock.parent.mkdir()
    mock.write_text(f'#!/bin/sh\nexec "{sys.executable}" "{TESTS}/addons/push/fake_cli.py" "{state}" {program} "$@"')
    mock.chmod(0o755)
    (shop / "fly.toml").write_text('app = "shop"\n')
    (shop / "wrangler.toml").write_text('name = "shop"\n')
    _read(mac, "sh", "-c", f'PATH="{mock.parent}:$PATH" fw push {host} --yes --profile default')
    assert json.loads(state.read_text())["secrets"]["API_TOKEN"]["value"] == SECRET


def test_agent_run_authenticates_requests_while_the_command_sees_only_a_placeholder(mac: Mac, tmp_path: Path) -> None:
    (tmp_path / "shop/factorywager.toml").write_text(PROJECT)
    _read(mac, "sh", "-ec", "fw set GITHUB_TOKEN; fw allow", stdin=TOKEN)
    services = Services(tmp_path)
    try:
        settings = (f"SSL_CERT_FILE={services.authority.file}", f"PYTHONPATH={TESTS}")
        fw = ("env", *settings, "python", "-m", "harness.brokered", json.dumps(services.places))
        request = f'echo $GITHUB_TOKEN; curl -sS -H "Authorization: Bearer $GITHUB_TOKEN" https://{API}/user'
        placeholder, answer = _read(mac, *fw, "agent", "run", "--", "sh", "-c", request).splitlines()
    finally:
        services.stop()
    assert placeholder != TOKEN
    assert answer == '{"login": "ada"}'


def test_the_mcp_server_names_a_secret_without_its_value(mac: Mac, shop: Path) -> None:
    agent = """
import anyio
from mcp import Client, StdioServerParameters
async def main():
    async with Client(StdioServerParameters(command="fw", args=["agent", "mcp"])) as client:
        print((await client.call_tool("list_secrets", {})).structured_content)
anyio.run(main)
"""
    _read(mac, "fw", "allow")
    listing = _read(mac, sys.executable, "-c", agent)
    assert "API_TOKEN" in listing
    assert SECRET not in listing


def test_project_forward_serves_secrets_over_a_socket_to_a_process_with_an_empty_home(
    mac: Mac, shop: Path, tmp_path: Path
) -> None:
    with TemporaryDirectory() as sockets:  # a socket's path must be short
        elsewhere = f"HOME={tmp_path}/box FACTORYWAGER_SOCKET={sockets}/socket fw get API_TOKEN"
        assert _read(mac, "fw", "project", "forward", sockets, "sh", "-c", elsewhere).strip() == SECRET


def test_secrets_are_forwarded_over_ssh(mac: Mac, shop: Path, tmp_path_factory: pytest.TempPathFactory) -> None:
    from addons.rotation.ssh_server import Server

    server = Server(tmp_path_factory.mktemp("sshd"))
    try:
        server.renew()
        server.keys.write_text((server.folder / "login.pub").read_text())
        config = server.folder / "client"
        config.write_text(
            f"Port {server.port}\nIdentityFile {server.folder}/login\nUserKnownHostsFile {server.folder}/known\n"
        )
        remote = f"cd {shop}; HOME={server.folder} {sys.executable} -m factorywager get API_TOKEN"
        assert _read(mac, "fw", "project", "ssh", "-F", str(config), "127.0.0.1", remote).strip() == SECRET
    finally:
        server.process.stop()


@pytest.mark.parametrize("shell", ["zsh -fi", "bash --norc -i"])
def test_the_shell_hook_loads_and_unloads(shell: str, mac: Mac, shop: Path) -> None:
    _read(mac, "fw", "allow", "--shell")
    typed = f'eval "$(fw hook {shell.split(maxsplit=1)[0]})"\necho "[$API_TOKEN]"\ncd ..\necho "[$API_TOKEN]"\n'
    assert _read(mac, *shell.split(), stdin=typed).split() == [f"[{SECRET}]", "[]"]


def test_bash_completion_offers_a_project_variable_name(mac: Mac, shop: Path) -> None:
    script = """eval "$(fw completion bash)"
    COMP_LINE="fw get API" COMP_POINT=10 COMP_WORDS=(fw get API) COMP_CWORD=2
    $(complete -p fw | sed 's/.*-F //') API get
    echo "${COMPREPLY[@]}"
    """
    assert _read(mac, "bash", "-c", script).split() == ["API_TOKEN"]


def test_botocore_gets_its_credentials_from_the_helper(mac: Mac, tmp_path: Path) -> None:
    credentials = tmp_path / ".aws/credentials"
    credentials.parent.mkdir()
    credentials.write_text(f"[default]\naws_access_key_id = AKIAMADEUPMADEUP1234\naws_secret_access_key = {SECRET}\n")
    offline = ("env", "AWS_EC2_METADATA_DISABLED=true")
    _read(mac, *offline, "fw", "integrate", "aws")
    assert SECRET not in credentials.read_text()
    code = "import botocore.session; print(botocore.session.Session().get_credentials().secret_key)"
    assert _read(mac, *offline, "python", "-c", code).strip() == SECRET
