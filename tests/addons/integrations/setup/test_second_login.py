"""`integrate` gives no configuration another one's login, and hides none of its settings."""

import json
import sys
from base64 import b64encode
from collections.abc import Iterator
from pathlib import Path

import pytest

from factorywager.addons.integrations.setup import aws
from factorywager.addons.integrations.setup.kubectl import accepts_renewal
from factorywager.addons.integrations.setup.verification import LoginVerifier
from harness.parts import require, require_package
from harness.servers.guarded_server import GuardedServer

from .conftest import Helpers
from .integrating import prepared, texts_of
from .programs import PROGRAMS, Place, kubectl_path

pytestmark = pytest.mark.external

LAB, PROD, NEW = "made-up-lab-7Kq", "made-up-prod-9Xc", "made-up-new-4bY"
_KEYS = "[default]\naws_access_key_id = AKIAMADEUP\naws_secret_access_key = TOKEN\n"
_INDEX = "https://alice:TOKEN@example.com/simple"
# The variable that selects a configuration, its value below a folder, and the file there with the login.
_FILES = {
    "kubectl": ("KUBECONFIG", "config", "config", "users:\n- name: default\n  user:\n    token: TOKEN\n"),
    "aws": ("AWS_SHARED_CREDENTIALS_FILE", "credentials", "credentials", _KEYS),
    "docker": ("DOCKER_CONFIG", "", "config.json", '{"auths": {"example.com": {"auth": "BASIC"}}}'),
    "cargo": ("CARGO_HOME", "", "credentials.toml", '[registry]\ntoken = "TOKEN"\n'),
    "terraform": ("TF_CLI_CONFIG_FILE", "rc", "rc", 'credentials "example.com" {\n  token = "TOKEN"\n}\n'),
    "npm": ("NPM_CONFIG_USERCONFIG", "rc", "rc", "//example.com/:_authToken=TOKEN\n"),
    "pnpm": ("NPM_CONFIG_USERCONFIG", "rc", "rc", "//example.com/:_authToken=TOKEN\n"),
    "pip": ("PIP_CONFIG_FILE", "pip.conf", "pip.conf", f"[global]\nindex-url = {_INDEX}\n"),
    "uv": ("UV_CONFIG_FILE", "uv.toml", "uv.toml", f'index-url = "{_INDEX}"\n'),
    "git": ("XDG_CONFIG_HOME", "", "git/credentials", "https://alice:TOKEN@example.com\n"),
}
_BOTOCORE = """
import sys, botocore.session
session = botocore.session.Session(profile=sys.argv[1])
print(session.get_config_variable("region"), session.get_credentials().secret_key)
"""


@pytest.fixture
def place(helpers: Helpers, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Place:
    """`integrate` does not start each tool to verify it, which is slow. The tests ask the tool where that matters."""

    def skip_verification(verifier, login, calls):
        yield from ()
        return verifier.plan(login, calls)

    monkeypatch.setattr(LoginVerifier, "verify", skip_verification)
    place = prepared(helpers, tmp_path)
    monkeypatch.chdir(place.home)
    return place


@pytest.fixture
def cluster(tmp_path: Path) -> Iterator[GuardedServer]:
    server = PROGRAMS["kubectl"].serve(tmp_path)
    yield server
    server.stop()


def configure(place: Place, tool: str, folder: str, token: str, user: str = "alice") -> Path:
    """Write a configuration with a plaintext login, and select it."""
    variable, selected, name, text = _FILES[tool]
    place.helpers.env[variable] = str(place.home / folder / selected)
    text = text.replace("TOKEN", token).replace("BASIC", b64encode(f"{user}:{token}".encode()).decode())
    return place.write(f"{folder}/{name}", text)


def assert_refused(place: Place, *words: str) -> str:
    before = texts_of(place)
    done = place.fw("integrate", *words, status=12)
    assert texts_of(place) == before, done.err
    assert "already uses" in done.err
    assert "made-up" not in done.err
    return done.err


def ask_botocore(place: Place, profile: str = "default") -> list[str]:
    require_package("botocore")
    return place.run([sys.executable, "-c", _BOTOCORE, profile], AWS_EC2_METADATA_DISABLED="true").split()


@pytest.mark.parametrize("tool", _FILES)
def test_integrate_rejects_a_second_config_file_with_another_login_until_the_first_is_undone(
    place: Place, tool: str
) -> None:
    lab = configure(place, tool, "lab", LAB)
    plaintext = lab.read_text()
    place.fw("integrate", tool)
    configure(place, tool, "prod", PROD)
    assert_refused(place, tool, "--dry-run")
    assert_refused(place, tool)

    place.fw("integrate", tool, "--undo")
    assert "Moved" in place.fw("integrate", tool).output
    assert lab.read_text() == plaintext


@pytest.mark.parametrize("tool", ["kubectl", "aws", "docker", "npm"])
def test_integrate_accepts_a_renewed_token_a_copied_config_and_a_deleted_configs_replacement(
    place: Place, tool: str
) -> None:
    files = set()
    for folder, token in (("lab", LAB), ("lab", NEW), ("copy", NEW)):
        files.add(configure(place, tool, folder, token))
        place.fw("integrate", tool)
    for file in files:
        file.unlink()
    configure(place, tool, "prod", PROD)
    place.fw("integrate", tool)


def test_integrate_aws_replaces_shared_keys_only_once_every_config_folder_has_the_new_ones(place: Place) -> None:
    for folder in ("a", "b", "c"):
        configure(place, "aws", folder, LAB)
        place.fw("integrate aws")
    for folder, token in (("a", NEW), ("b", NEW), ("c", PROD)):
        configure(place, "aws", folder, token)
        assert_refused(place, "aws")
    configure(place, "aws", "c", NEW)
    place.fw("integrate aws")
    assert ask_botocore(place)[1] == NEW


def test_integrate_docker_replaces_a_shared_identity_token_only_once_both_configs_have_it(place: Place) -> None:
    for folder, token, status in (("a", LAB, 0), ("b", LAB, 0), ("b", NEW, 12), ("a", NEW, 0)):
        file = configure(place, "docker", folder, token)
        login = {"auths": {"a.test": {"identitytoken": token}}, "credHelpers": {"a.test": "factorywager"}}
        file.write_text(json.dumps(login))
        place.fw("integrate docker", status=status)


@pytest.mark.parametrize("field", ["certificate-authority: ca.crt", "proxy-url: http://{}.test", "tls-server-name: {}"])
def test_clusters_at_one_address_count_as_different_if_ca_proxy_or_tls_name_differs(field: str) -> None:
    lab, prod = (f"server: https://k.test\n{field.format(name)}\n" for name in ("lab", "prod"))
    assert not accepts_renewal([lab], [prod], "kubectl:default", NEW)


def test_integrate_docker_replaces_a_login_shared_by_two_configs_only_for_the_same_user(place: Place) -> None:
    for folder, token in (("a", LAB), ("b", LAB), ("b", NEW), ("a", NEW), ("a", LAB)):
        configure(place, "docker", folder, token)
        place.fw("integrate docker")
    configure(place, "docker", "a", PROD, user="bob")
    assert_refused(place, "docker")


@pytest.mark.parametrize(
    ("host", "authority", "status"), [("lab", "QQ==", 0), ("prod", "QQ==", 12), ("lab", "Qg==", 12)]
)
def test_integrate_kubectl_replaces_a_token_shared_by_two_configs_only_for_the_same_cluster(
    place: Place, host: str, authority: str, status: int
) -> None:
    def log_in(folder: str, token: str, host: str, authority: str, status: int = 0) -> None:
        file = configure(place, "kubectl", folder, token)
        fields = f"    server: https://{host}.test\n    certificate-authority-data: {authority}\n"
        file.write_text(f"clusters:\n- name: k\n  cluster:\n{fields}{file.read_text()}")
        place.fw("integrate kubectl", status=status)

    log_in("a", LAB, "lab", "QQ==")
    log_in("b", NEW, host, authority, status=12)
    log_in("b", LAB, host, authority)
    log_in("b", NEW, host, authority, status=status)


def test_integrate_kubectl_keeps_two_kubeconfigs_tokens_apart_by_requiring_distinct_user_names(
    place: Place, cluster: GuardedServer
) -> None:
    context = (
        f"current-context: c\nclusters:\n- name: k\n  cluster: {{server: '{cluster.url}', "
        "insecure-skip-tls-verify: true}\ncontexts:\n- name: c\n  context: {cluster: k, user: default}\n"
    )
    lab = configure(place, "kubectl", "lab", LAB)
    lab.write_text(context + lab.read_text())
    place.fw("integrate kubectl")
    prod = configure(place, "kubectl", "prod", PROD)
    assert "rename the user" in assert_refused(place, "kubectl")
    place.helpers.env["KUBECONFIG"] = f"{prod}:{lab}"
    assert_refused(place, "kubectl")

    prod.write_text((context + prod.read_text()).replace("default", "prod"))
    place.fw("integrate kubectl")
    place.run([kubectl_path(), "--kubeconfig", str(prod), "config", "set-credentials", "prod", f"--token={NEW}"])
    place.fw("integrate kubectl")
    for file, token in ((lab, LAB), (prod, NEW)):
        cluster.requests.clear()
        place.run([kubectl_path(), "--kubeconfig", str(file), "get", "--raw", "/version"])
        assert set(cluster.said) == {f"Bearer {token}"}
        assert token not in file.read_text()


def test_integrate_aws_rejects_a_second_account_with_the_same_profile_name_until_renamed(place: Place) -> None:
    configure(place, "aws", "lab", LAB)
    place.fw("integrate aws")
    lab_environment = dict(place.helpers.env)
    prod = configure(place, "aws", "prod", PROD)
    place.helpers.env["AWS_CONFIG_FILE"] = str(prod.with_name("config"))
    assert "rename the profile" in assert_refused(place, "aws")

    prod.write_text(prod.read_text().replace("default", "prod"))
    place.fw("integrate aws")
    assert ask_botocore(place, "prod")[1] == PROD
    place.helpers.env = lab_environment
    assert ask_botocore(place)[1] == LAB


def test_integrate_docker_refuses_to_replace_another_users_login_saved_by_docker_login(place: Place) -> None:
    place.fw("integrate docker example.com")
    login = {"ServerURL": "example.com", "Username": "alice", "Secret": LAB}
    place.helpers.command.fw("helper docker store", stdin=json.dumps(login))
    configure(place, "docker", "prod", PROD, user="bob")
    assert_refused(place, "docker")


def test_integrate_cargo_refuses_to_replace_a_token_that_was_stored_directly(place: Place) -> None:
    place.fw("integrate cargo")
    place.helpers.set("cargo:crates.io", LAB)
    configure(place, "cargo", "prod", PROD)
    assert_refused(place, "cargo")


def test_integrate_uv_rejects_a_password_that_conflicts_with_pips_but_can_renew_a_shared_one(place: Place) -> None:
    configure(place, "pip", "lab", LAB)
    place.fw("integrate pip")
    configure(place, "uv", "lab", PROD)
    assert "fw integrate pip --undo" in assert_refused(place, "uv")
    for token in (LAB, NEW):
        configure(place, "uv", "lab", token)
        place.fw("integrate uv")


def test_integrate_aws_keeps_the_region_set_in_a_profile_default_section(place: Place) -> None:
    place.write("aws/config", "[profile default]\nregion = eu-west-1\n")
    configure(place, "aws", "aws", LAB)
    plaintext = texts_of(place)
    place.fw("integrate aws")
    assert ask_botocore(place) == ["eu-west-1", LAB]
    place.fw("integrate aws --undo")
    assert texts_of(place) == plaintext


@pytest.mark.parametrize("sections", [("default", "profile default"), ("profile default", "default")])
def test_integrate_aws_edits_the_default_section_that_botocore_reads_if_there_are_two(
    tmp_path: Path, sections: tuple[str]
) -> None:
    from botocore.configloader import load_config

    config = "".join(f"[{section}]\noutput = json\n" for section in sections)
    change = aws.change(["config", "credentials"], [config, _KEYS], (), "factorywager")
    (tmp_path / "config").write_text(change.texts[0] or "")
    assert "credential_process" in load_config(str(tmp_path / "config"))["profiles"]["default"]


def configure_work_account(place: Place, helper: str) -> Path:
    """Give git a personal login, and another helper below ``job/``. Returns the file of that login."""
    require("git")
    place.git("init -q job")
    place.write("gitconfig", f'[credential]\nhelper = store\n[includeIf "gitdir:{place.home}/job/"]\npath = included\n')
    place.write("included", f"[credential]\nhelper =\nhelper = {helper}\n")
    personal = Path(place.helpers.env["HOME"], ".git-credentials")
    personal.write_text(f"https://alice:{LAB}@example.com\n")
    return personal


def ask_git(place: Place, folder: str) -> str:
    done = place.git(
        "-C", folder, "credential", "fill", stdin="url=https://example.com\n", env={"GIT_TERMINAL_PROMPT": "0"}
    )
    return done.text.partition("password=")[2].strip()


def test_integrate_git_warns_that_work_repos_would_use_the_personal_login_and_its_fix_works(place: Place) -> None:
    work = place.write("work-logins", f"https://worker:{PROD}@example.com\n")
    personal = configure_work_account(place, f"store --file {work}")
    assert (ask_git(place, "."), ask_git(place, "job")) == (LAB, PROD)
    output = place.fw("integrate git").output
    assert "git logs in with that one" in output
    assert "git -c" not in output
    assert ask_git(place, "job") == LAB

    place.fw("integrate git --undo")
    personal.write_text(personal.read_text() + work.read_text())
    place.write("included", "[credential]\nusername = worker\n")
    assert '[credential "https://HOST"]' in output
    config = Path(place.home, "gitconfig")
    config.write_text('[credential "https://example.com"]\n\tusername = alice\n' + config.read_text())
    assert "no longer uses" not in place.fw("integrate git").output
    assert (ask_git(place, "."), ask_git(place, "job")) == (LAB, PROD)

    place.fw("integrate git --undo")
    assert "username = alice" in config.read_text()


def test_integrate_git_suggests_no_command_that_would_save_a_personal_token_as_the_work_login(place: Place) -> None:
    configure_work_account(place, "manager")
    output = place.fw("integrate git").output
    assert "git logs in with that one" in output
    assert "git -c" not in output
