"""A sync knows which account, cluster and profile it last met. OpenBao and Kubernetes are real; the rest are mocks."""

import json
import os
from collections.abc import Iterator
from contextlib import ExitStack
from pathlib import Path
from typing import Any

import pytest

from factorywager.addons.sync.base import SyncBase
from factorywager.blocking import Secrets
from factorywager.cli.statuses import EXIT_NEEDS_ATTENTION
from factorywager.errors import ConflictError
from harness.in_process import InProcess
from harness.mocks import azure, doppler, google
from harness.mocks.aws import Moto
from harness.servers.kube_apiserver import ApiServer, api_server
from harness.servers.openbao import TOKEN, Development

__all__ = ["api_server"]

pytestmark = [pytest.mark.external, pytest.mark.filterwarnings("ignore:the service name")]

_DEVELOPMENT = {"API_KEY": "equal", "DB_PASSWORD": "development"}
_PRODUCTION = {"API_KEY": "equal", "DB_PASSWORD": "production"}
_REFUSED = ConflictError.exit_status


class Laptop(InProcess):
    """The project ``shop``, with a vault in a home of its own."""

    def __init__(self, directory: Path, monkeypatch: pytest.MonkeyPatch) -> None:
        self.service = f"shop-{os.urandom(4).hex()}"
        self._monkeypatch = monkeypatch
        monkeypatch.chdir(directory)
        self.export({"FACTORYWAGER_STORE": "vault"})

    def export(self, variables: dict[str, str]) -> None:
        for name, text in variables.items():
            self._monkeypatch.setenv(name, text)

    def declare(self, store: str, more: str = "") -> None:
        Path("factorywager.toml").write_text(
            '[project]\nname = "shop"\n[profiles.production]\n[secrets.API_KEY]\n[secrets.DB_PASSWORD]\n'
            f'[sync.cloud]\nstore = "{store}"\nservice = "{self.service}"\n{more}'
        )
        self.fw("allow")
        self.fw("allow --profile production")

    def expect_first_sync(self) -> None:
        """After a change of API_KEY here, with production's values there."""
        changes = self.fw("store sync --json", status=EXIT_NEEDS_ATTENTION).json()["changes"]
        assert [change["action"] for change in changes] == ["conflict", "conflict"]
        assert self.fw("get DB_PASSWORD").out.strip() == b"development"


class Account:
    """An AWS account with the JSON secret of a laptop's remote."""

    def __init__(self, moto: Moto, laptop: Laptop, number: str, fields: dict[str, str] | None) -> None:
        self._moto, self._laptop, self._number = moto, laptop, number
        self._client = moto.client("secretsmanager", moto.log_in(number)["AWS_ACCESS_KEY_ID"])
        if fields is not None:
            self._client.create_secret(Name=laptop.service, SecretString=json.dumps(fields))

    def log_in(self, profile: str | None = None) -> None:
        """Start a new session: in the environment, or in a profile."""
        session = self._moto.log_in(self._number)
        if profile is None:
            self._laptop.export(session)
            return
        self._laptop.export(dict.fromkeys(session, ""))  # a key in the environment would win
        file = Path.home() / "aws-credentials"
        file.write_text(f"[{profile}]\n" + "".join(f"{name.lower()} = {text}\n" for name, text in session.items()))
        self._laptop.export({"AWS_SHARED_CREDENTIALS_FILE": str(file), "AWS_PROFILE": profile})

    def read(self) -> Any:
        return json.loads(self._client.get_secret_value(SecretId=self._laptop.service)["SecretString"])

    def write(self, fields: dict[str, str]) -> None:
        self._client.put_secret_value(SecretId=self._laptop.service, SecretString=json.dumps(fields))


@pytest.fixture
def laptop(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Laptop:
    return Laptop(tmp_path, monkeypatch)


@pytest.fixture(scope="module")
def moto(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Moto]:
    server = Moto(tmp_path_factory.mktemp("aws"))
    yield server
    server.stop()


@pytest.fixture
def development(moto: Moto, laptop: Laptop) -> Account:
    laptop.export({name: moto.environment[name] for name in ("AWS_REGION", "AWS_ENDPOINT_URL")})
    laptop.export({"AWS_EC2_METADATA_DISABLED": "true"})
    laptop.declare("aws")
    account = Account(moto, laptop, "111111111111", _DEVELOPMENT)
    account.log_in()
    return account


@pytest.fixture
def production(moto: Moto, laptop: Laptop) -> Account:
    return Account(moto, laptop, "222222222222", _PRODUCTION)


def _sync_as_version_1_8_2(laptop: Laptop) -> None:
    """It recorded only the settings, which are the first line of a place."""
    set_place = SyncBase.set_place
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(SyncBase, "set_place", lambda base, place: set_place(base, place.partition("\n")[0]))
        laptop.fw("store sync")


# --- accounts and clusters ----------------------------------------------------------------------


@pytest.mark.parametrize("profiles", [("dev", "prod"), ("work", "work"), (None, None)])
def test_another_aws_account_gets_a_first_sync(laptop, development, production, profiles):
    development.log_in(profiles[0])
    laptop.fw("store sync")
    laptop.fw("set API_KEY", stdin="experiment")
    production.log_in(profiles[1])
    laptop.expect_first_sync()
    assert production.read() == _PRODUCTION


def test_another_aws_account_gets_a_first_sync_after_an_upgrade(laptop, development, production):
    _sync_as_version_1_8_2(laptop)
    laptop.fw("set API_KEY", stdin="experiment")
    production.log_in()
    laptop.expect_first_sync()


def test_switching_aws_accounts_is_detected_even_if_the_first_account_started_empty(
    laptop, moto, development, production
):
    Account(moto, laptop, "333333333333", None).log_in("work")
    for name, value in _DEVELOPMENT.items():
        laptop.fw(f"set {name}", stdin=value)
    laptop.fw("store sync")
    laptop.fw("set API_KEY", stdin="experiment")
    production.log_in("work")
    laptop.expect_first_sync()


@pytest.mark.parametrize(("is_upgrade", "profile"), [(False, "renamed"), (True, None)])
def test_a_new_login_to_the_same_account_continues_the_sync(laptop, development, is_upgrade, profile):
    _sync_as_version_1_8_2(laptop) if is_upgrade else laptop.fw("store sync")
    laptop.fw("set API_KEY", stdin="ours")
    development.write({**_DEVELOPMENT, "DB_PASSWORD": "theirs"})
    development.log_in(profile)
    laptop.fw("store sync")
    assert development.read() == {"API_KEY": "ours", "DB_PASSWORD": "theirs"}
    assert laptop.fw("get DB_PASSWORD").out.strip() == b"theirs"


def test_undo_is_refused_in_another_account(laptop, development, production):
    laptop.fw("store sync")
    laptop.fw("set DB_PASSWORD", stdin="production")
    laptop.fw("store sync")
    production.log_in()
    laptop.fw("store sync --undo", status=_REFUSED)
    assert production.read() == _PRODUCTION
    development.log_in()
    laptop.fw("store sync --undo")
    assert development.read() == _DEVELOPMENT


def test_the_first_sync_after_an_upgrade_continues_under_another_login_if_the_remote_is_unchanged(laptop, development):
    development.log_in("work")
    _sync_as_version_1_8_2(laptop)
    laptop.fw("set API_KEY", stdin="ours")
    development.log_in("renamed")
    laptop.fw("store sync")
    assert development.read() == {**_DEVELOPMENT, "API_KEY": "ours"}


def test_another_account_gets_a_first_sync_after_an_upgrade_if_both_have_one_equal_secret(
    laptop, development, production
):
    for account in (development, production):
        account.write({"API_KEY": "equal"})
    _sync_as_version_1_8_2(laptop)
    laptop.fw("set API_KEY", stdin="experiment")
    production.log_in()
    laptop.fw("store sync", status=EXIT_NEEDS_ATTENTION)
    assert production.read() == {"API_KEY": "equal"}


def test_another_account_with_the_same_values_gets_a_first_sync(laptop, development, production):
    production.write(_DEVELOPMENT)
    laptop.fw("store sync")
    laptop.fw("set API_KEY", stdin="experiment")
    production.log_in()
    laptop.fw("store sync", status=EXIT_NEEDS_ATTENTION)
    assert production.read() == _DEVELOPMENT


@pytest.fixture
def synced_doppler(laptop):
    """A mock of Doppler, with which the laptop has synced the development config."""
    with ExitStack() as stack:
        server = doppler.DopplerApi()
        stack.callback(server.stop)
        laptop.service = "/"
        laptop.export({"DOPPLER_API_HOST": server.url, "DOPPLER_TOKEN": doppler.TOKEN})
        laptop.declare("doppler")
        server.secrets = {**_DEVELOPMENT}
        laptop.fw("store sync")
        yield server


def test_a_doppler_config_is_known_at_a_new_address(laptop, synced_doppler):
    laptop.fw("set API_KEY", stdin="ours")
    laptop.export({"DOPPLER_API_HOST": synced_doppler.url.replace("127.0.0.1", "localhost")})
    laptop.fw("store sync")
    assert synced_doppler.secrets["API_KEY"] == "ours"


def test_another_doppler_config_gets_a_first_sync_if_only_the_token_selects_it(laptop, synced_doppler):
    laptop.fw("set API_KEY", stdin="experiment")
    synced_doppler.config, synced_doppler.secrets = "prd", {**_PRODUCTION}
    synced_doppler.token = "dp.st.prd.made-up"
    laptop.export({"DOPPLER_TOKEN": synced_doppler.token})
    laptop.expect_first_sync()


def test_another_doppler_config_gets_a_first_sync_if_a_personal_token_opens_both(laptop, synced_doppler):
    synced_doppler.token = "dp.pt.made-up"
    laptop.export({"DOPPLER_TOKEN": synced_doppler.token, "DOPPLER_PROJECT": "made-up", "DOPPLER_CONFIG": "dev"})
    laptop.fw("store sync")
    laptop.fw("set API_KEY", stdin="experiment")
    synced_doppler.config, synced_doppler.secrets = "prd", {**_PRODUCTION}
    laptop.export({"DOPPLER_CONFIG": "prd"})
    laptop.expect_first_sync()


@pytest.mark.parametrize(("config", "token"), [("renamed", doppler.TOKEN), ("dev", "dp.st.renewed")])
def test_a_doppler_sync_continues_if_only_the_configs_name_or_its_token_changes(laptop, synced_doppler, config, token):
    synced_doppler.secrets = {"DB_PASSWORD": "theirs"}
    synced_doppler.config, synced_doppler.token = config, token
    laptop.export({"DOPPLER_TOKEN": token})

    laptop.fw("store sync --prune")

    assert synced_doppler.secrets == {"DB_PASSWORD": "theirs"}
    assert laptop.fw("get DB_PASSWORD").out.strip() == b"theirs"


@pytest.mark.parametrize("is_upgrade", [False, True])
def test_another_google_project_gets_a_first_sync_if_only_the_login_selects_it(laptop, tmp_path, is_upgrade):
    with ExitStack() as stack:
        server = google.SecretManager()
        stack.callback(server.stop)
        for project, values in (("made-up", _DEVELOPMENT), ("production", _PRODUCTION)):
            for name, value in values.items():
                server.versions[f"projects/{project}/secrets/{name}"] = [b""] * len(project) + [value.encode()]
        account = server.account_file(tmp_path)
        laptop.service = "/"
        laptop.export({"CLOUDSDK_API_ENDPOINT_OVERRIDES_SECRETMANAGER": server.url, "NO_GCE_CHECK": "true"})
        laptop.export({"GOOGLE_APPLICATION_CREDENTIALS": str(account)})
        laptop.declare("gcp")
        _sync_as_version_1_8_2(laptop) if is_upgrade else laptop.fw("store sync")
        laptop.fw("set API_KEY", stdin="experiment")
        account.write_text(json.dumps(json.loads(account.read_text()) | {"project_id": "production"}))
        laptop.expect_first_sync()


def test_another_key_vault_gets_a_first_sync_if_its_secrets_date_from_the_same_second(laptop):
    with ExitStack() as stack:
        vaults = [azure.KeyVault(), azure.KeyVault()]
        for vault, values in zip(vaults, (_DEVELOPMENT, _PRODUCTION), strict=True):
            stack.callback(vault.stop)
            for variable, value in values.items():
                name = variable.lower().replace("_", "-")
                vault.live[name] = {"id": f"{vault.url}/secrets/{name}", "value": value, "attributes": {"created": 1}}
        login = {"TENANT_ID": azure.TENANT, "CLIENT_ID": azure.CLIENT, "CLIENT_SECRET": azure.PASSWORD}
        laptop.export({f"AZURE_{name}": text for name, text in login.items()})
        laptop.export({"AZURE_AUTHORITY_HOST": vaults[0].url, "AZURE_KEYVAULT_URL": vaults[0].url})
        laptop.service = "/"
        laptop.declare("azure")
        laptop.fw("store sync")
        laptop.fw("set API_KEY", stdin="experiment")
        laptop.export({"AZURE_KEYVAULT_URL": vaults[1].url})
        laptop.expect_first_sync()


def test_sync_state_survives_a_new_openbao_address_but_resets_for_another_namespace(laptop, server: Development):
    server.cli("namespace", "create", laptop.service)
    server.cli("secrets", "enable", f"-namespace={laptop.service}", "-path=secret", "kv-v2")
    for namespace, values in (("", _DEVELOPMENT), (laptop.service, _PRODUCTION)):
        fields = [f"{name}={value}" for name, value in values.items()]
        server.cli("kv", "put", f"-namespace={namespace}", f"secret/{laptop.service}", *fields)
    laptop.export({"BAO_ADDR": server.address, "BAO_TOKEN": TOKEN})
    laptop.declare("openbao")
    laptop.fw("store sync")
    laptop.fw("set DB_PASSWORD", stdin="moved")
    laptop.export({"BAO_ADDR": f"unix://{server.socket}"})
    laptop.fw("store sync")
    assert server.cli("kv", "get", "-field=DB_PASSWORD", f"secret/{laptop.service}") == "moved"

    laptop.fw("set DB_PASSWORD", stdin="development")
    laptop.fw("store sync")
    laptop.fw("set API_KEY", stdin="experiment")
    laptop.export({"BAO_NAMESPACE": laptop.service})
    laptop.expect_first_sync()


@pytest.mark.long
@pytest.mark.smoke
@pytest.mark.xdist_group("kube-apiserver")
def test_another_kubectl_context_gets_a_first_sync(laptop, api_server: ApiServer, tmp_path):
    namespaces = [api_server.create_namespace() for _ in range(2)]
    for namespace, values in zip(namespaces, (_DEVELOPMENT, _PRODUCTION), strict=True):
        fields = [f"--from-literal={name}={value}" for name, value in values.items()]
        api_server.kubectl("create", "secret", "generic", laptop.service, "-n", namespace, *fields)
    config = api_server.write_config(tmp_path / "kubeconfig", namespaces[0])
    laptop.export({"KUBECONFIG": str(config), "PATH": f"{api_server.programs}:{os.environ['PATH']}"})
    laptop.declare("k8s")
    laptop.fw("store sync")
    laptop.fw("set API_KEY", stdin="experiment")
    api_server.write_config(config, namespaces[1])
    laptop.expect_first_sync()


# --- profiles -----------------------------------------------------------------------------------


@pytest.mark.parametrize("is_upgrade", [False, True])
def test_sync_rejects_a_second_profile_for_one_remote_even_if_the_remote_values_changed(
    laptop, development, is_upgrade
):
    _sync_as_version_1_8_2(laptop) if is_upgrade else laptop.fw("store sync")
    changed = {"API_KEY": "changed"}
    development.write(changed)
    laptop.fw("set DB_PASSWORD --profile production", stdin="production")
    assert "profile default" in laptop.fw("store sync --profile production", status=_REFUSED).err
    assert development.read() == changed


def test_sync_rejects_a_second_profile_if_the_remote_holds_the_first_profiles_values(laptop, development):
    development.write({"API_KEY": "equal"})
    laptop.fw("set API_KEY", stdin="equal")
    laptop.fw("set DB_PASSWORD --profile production", stdin="production")
    laptop.fw("store sync --profile production", status=_REFUSED)
    assert development.read() == {"API_KEY": "equal"}


def test_each_profile_syncs_with_its_own_account_and_no_other(laptop, development, production):
    laptop.fw("store sync")
    production.log_in()
    laptop.fw("store sync --profile production")
    assert laptop.fw("get DB_PASSWORD --profile production").out.strip() == b"production"
    laptop.fw("store sync", status=_REFUSED)
    development.log_in()
    laptop.fw("store sync --profile production", status=_REFUSED)
    laptop.fw("store sync")


def test_two_profiles_may_pull_from_one_remote(laptop):
    with Secrets("vault") as secrets:
        secrets.set(laptop.service, "api-key", "shared")
    laptop.declare("vault", 'direction = "pull"')
    laptop.fw("store sync")
    laptop.fw("store sync --profile production")


def test_sync_keeps_profiles_apart_on_a_remote_declared_without_a_service(laptop, server: Development):
    laptop.export({"BAO_ADDR": server.address, "BAO_TOKEN": TOKEN})
    laptop.declare("openbao")
    laptop.fw("set API_KEY", stdin="development")
    laptop.fw("set DB_PASSWORD --profile production", stdin="production")
    laptop.fw("store sync")
    laptop.fw("store sync --profile production", status=_REFUSED)

    manifest = Path("factorywager.toml")
    manifest.write_text(manifest.read_text().partition("service =")[0])
    for profile in ("production", "default"):
        laptop.fw(f"allow --profile {profile}")
        laptop.fw(f"store sync --profile {profile}")
    assert server.cli("kv", "get", "-field=value", "secret/shop/production/db-password") == "production"
    laptop.fw("get DB_PASSWORD", status=3)


@pytest.mark.parametrize(("service", "status"), [("cloud-prod", 0), ("products", _REFUSED), ("dev-and-prod", _REFUSED)])
def test_a_remote_named_after_a_profile_may_start_as_a_copy_of_another(laptop, service, status):
    laptop.service = service
    with Secrets("vault") as secrets:
        secrets.set(service, "api-key", "copied")
    laptop.declare("vault")
    laptop.fw("set API_KEY", stdin="copied")
    laptop.fw("store sync --profile production", status=status)
