"""A login that a service rejects deletes the offline copy.  These services cannot run here, so they are mocks."""

import json
import socket
from collections.abc import Callable, Iterator
from pathlib import Path

import pytest

from harness.command_line import CommandLine
from harness.mocks import azure, conjur, google, infisical, onepassword
from harness.servers.web_server import WebServer

pytestmark = pytest.mark.long


@pytest.fixture
def servers() -> Iterator[list[WebServer]]:
    started: list[WebServer] = []
    yield started
    for server in started:
        server.stop()


def _serve(servers: list[WebServer], answers: list[tuple[int, str]]) -> str:
    """The URL of a server that always gives the last of these answers."""

    def script(connection: socket.socket) -> None:
        status, body = answers[-1]
        connection.sendall(f"HTTP/1.1 {status} -\r\nContent-Length: {len(body)}\r\n\r\n{body}".encode())

    servers.append(WebServer(script))
    return servers[-1].url


# Each of these sets a store up, and returns the function that revokes its login.


def _conjur(command: CommandLine, servers: list[WebServer]) -> Callable[[], object]:
    servers.append(server := conjur.Conjur())
    server.variables["com.factorywager.cli/token"] = []
    command.env |= {"CONJUR_APPLIANCE_URL": f"{servers[0].url}/api", "CONJUR_ACCOUNT": conjur.ACCOUNT}
    command.env |= {"CONJUR_AUTHN_LOGIN": conjur.LOGIN, "CONJUR_AUTHN_API_KEY": conjur.KEY}
    return lambda: command.env.update(CONJUR_AUTHN_API_KEY="revoked")


def _infisical(command: CommandLine, servers: list[WebServer]) -> Callable[[], object]:
    servers.append(infisical.InfisicalApi())
    command.env |= {"INFISICAL_DOMAIN": servers[0].url, "INFISICAL_PROJECT_ID": infisical.PROJECT}
    command.env["INFISICAL_UNIVERSAL_AUTH_CLIENT_ID"] = infisical.CLIENT
    command.env["INFISICAL_UNIVERSAL_AUTH_CLIENT_SECRET"] = infisical.PASSWORD
    return lambda: command.env.update(INFISICAL_UNIVERSAL_AUTH_CLIENT_SECRET="revoked")


def _azure(command: CommandLine, servers: list[WebServer]) -> Callable[[], object]:
    servers.append(azure.KeyVault())
    command.env |= {"AZURE_KEYVAULT_URL": servers[0].url, "AZURE_AUTHORITY_HOST": servers[0].url}
    command.env |= {"AZURE_TENANT_ID": azure.TENANT, "AZURE_CLIENT_ID": azure.CLIENT}
    command.env["AZURE_CLIENT_SECRET"] = azure.PASSWORD
    return lambda: command.env.update(AZURE_CLIENT_SECRET="revoked")


def _onepassword(command: CommandLine, servers: list[WebServer]) -> Callable[[], object]:
    servers.append(server := onepassword.Connect())
    command.env |= {"OP_CONNECT_HOST": server.url, "OP_CONNECT_TOKEN": onepassword.TOKEN, "OP_VAULT": "made-up"}
    return server.vaults.clear


def _gcp(command: CommandLine, servers: list[WebServer]) -> Callable[[], object]:
    from cryptography.hazmat.primitives import serialization as form
    from cryptography.hazmat.primitives.asymmetric import rsa

    servers.append(google.SecretManager())
    answers = [(200, json.dumps({"access_token": google.TOKEN, "expires_in": 3600}))]
    key = rsa.generate_private_key(65537, 2048)
    pem = key.private_bytes(form.Encoding.PEM, form.PrivateFormat.PKCS8, form.NoEncryption()).decode()
    account = {"type": "service_account", "client_email": "app@example.com", "private_key": pem}
    file = command.directory / "account.json"
    file.write_text(json.dumps(account | {"token_uri": _serve(servers, answers), "project_id": "made-up"}))
    command.env |= {"GOOGLE_APPLICATION_CREDENTIALS": str(file), "GOOGLE_CLOUD_PROJECT": "made-up"}
    command.env["CLOUDSDK_API_ENDPOINT_OVERRIDES_SECRETMANAGER"] = servers[0].url
    return lambda: answers.append((400, '{"error": "invalid_grant", "error_description": "Invalid JWT Signature."}'))


def _aws(command: CommandLine, servers: list[WebServer]) -> Callable[[], object]:
    key = "<AccessKeyId>made-up</AccessKeyId><SecretAccessKey>made-up</SecretAccessKey><SessionToken>t</SessionToken>"
    role = f"<Credentials>{key}<Expiration>2099-01-01T00:00:00Z</Expiration></Credentials>"
    answers = [(200, f"<AssumeRoleResponse><AssumeRoleResult>{role}</AssumeRoleResult></AssumeRoleResponse>")]
    file = command.directory / "config"
    file.write_text(
        "[profile me]\naws_access_key_id = made-up\naws_secret_access_key = made-up\n"
        "[profile team]\nregion = eu-west-1\nsource_profile = me\nrole_arn = arn:aws:iam::123456789012:role/app\n"
    )
    command.env |= {"AWS_CONFIG_FILE": str(file), "AWS_PROFILE": "team", "AWS_EC2_METADATA_DISABLED": "true"}
    command.env["AWS_ENDPOINT_URL"] = _serve(servers, [(200, '{"SecretString": "made-up", "VersionId": "1"}')])
    command.env["AWS_ENDPOINT_URL_STS"] = _serve(servers, answers)
    return lambda: answers.append((403, "<ErrorResponse><Error><Code>AccessDenied</Code></Error></ErrorResponse>"))


_STORES = {each.__name__[1:]: each for each in (_conjur, _infisical, _azure, _onepassword, _gcp, _aws)}


@pytest.mark.parametrize("revokes", [False, True], ids=["outage", "revoked"])
@pytest.mark.parametrize("store", _STORES)
def test_offline_copy_survives_an_outage_but_not_revoked_credentials(
    command: CommandLine, servers: list[WebServer], store: str, revokes: bool
) -> None:
    revoke = _STORES[store](command, servers)
    command.env["FACTORYWAGER_OFFLINE"] = "8h"
    entry = ("token", "--store", store)
    if store != "aws":
        command.fw("set", *entry, stdin="made-up")
    assert command.fw("get", *entry).out == b"made-up\n"
    if revokes:
        login = dict(command.env)
        revoke()
        assert command.fw("get", *entry, status=10 if store == "onepassword" else 7).out == b""
        command.env = login
    if store in ("gcp", "aws") and revokes:  # their login still answers, and would fail the read by itself
        servers.pop().stop()
        command.env["AWS_MAX_ATTEMPTS"] = "1"
    servers.pop(0).stop()
    assert command.fw("get", *entry, status=10 if revokes else 0).out == (b"" if revokes else b"made-up\n")


def test_relative_path_in_a_store_commands_environment_resolves_from_the_cwd(command: CommandLine) -> None:
    """The command runs in the home directory, where that path is another password store."""
    home = Path(command.env["HOME"])
    for folder, value in ((home, "personal"), (command.directory, "project")):
        (folder / ".password-store").mkdir()
        (folder / ".password-store/token").write_text(value)
    file = home / ".config/factorywager/stores.toml"
    file.parent.mkdir(parents=True, exist_ok=True)
    file.write_text("""[files]\nget = ["sh", "-c", 'cat "$PASSWORD_STORE_DIR/$0"', "{name}"]\n""")
    done = command.fw("get token --store files", env={"PASSWORD_STORE_DIR": ".password-store"})
    assert done.out == b"project\n", done.err
