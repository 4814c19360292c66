"""Whatever `integrate` removes from a tool's files is in the store afterwards."""

import json
import re
from base64 import b64encode
from pathlib import Path

import pytest

from factorywager.addons.integrations.setup import npm
from factorywager.addons.integrations.setup.files import tool_paths
from factorywager.addons.integrations.setup.storing import LoginWriter
from factorywager.addons.integrations.setup.verification import LoginVerifier
from factorywager.errors import PlatformError

from .conftest import SERVICE, Helpers
from .integrating import prepared
from .programs import Place

pytestmark = pytest.mark.external

USED, OTHER = "made-up-used", "made-up-other"
_NPM = "//a.test/:_authToken={}\n"
_TWO_NPM_TOKENS = [None, _NPM.format(OTHER) + _NPM.format(USED)]
_AWS = "[default]\naws_access_key_id = A\naws_secret_access_key = {}\n"
_PEM = b"-----BEGIN %s-----\nbWFkZSB1cA==\n-----END X-----\n"
_BAG, _KEY = b"Bag Attributes\n  friendlyName: Zo\xeb\n", _PEM % b"PRIVATE KEY"
_KUBE_KEY = "users:\n- name: a\n  user:\n    client-certificate-data: {}\n    client-key-data: {}\n"
_TERRAFORM = 'credentials "a.test" {{\n  token = "{}"\n}}\n'


@pytest.fixture
def place(helpers: Helpers, tmp_path: Path, unasked: None) -> Place:
    return prepared(helpers, tmp_path)


def _write(place: Place, tool: str, texts: list[str | None]) -> dict[Path, str]:
    paths = tool_paths(tool, place.helpers.env)
    files = {Path(path): text for path, text in zip(paths, texts, strict=False) if text}
    for file, text in files.items():
        file.parent.mkdir(parents=True, exist_ok=True)
        file.write_text(text)
    return files


def _read(files: dict[Path, str]) -> dict[Path, str]:
    return {file: file.read_text() for file in files}


def _login(password: str, /, **fields: str) -> dict[str, str]:
    return {"auth": b64encode(f"ada:{password}".encode()).decode(), **fields}


def _docker(logins: dict[str, object]) -> list[str]:
    return [json.dumps({"auths": logins})]


def _terraform(logins: dict[str, object]) -> str:
    return json.dumps({"credentials": logins})


@pytest.mark.parametrize(
    ("tool", "name", "texts"),
    [
        ("aws", "aws:default", [None, _AWS.format("b") + f"aws_session_token={OTHER}\naws_security_token={USED}\n"]),
        ("docker", "docker:%3Ctoken%3E@a.test", _docker({"a.test": _login(OTHER, identitytoken=USED)})),
        ("docker", "docker:ada@a.test", _docker({"a.test": _login(USED, password=OTHER)})),
        ("docker", "docker:ada@a.test", _docker({"a.test": _login(USED), "https://a.test": _login(OTHER)})),
        ("git", "git:https://ada@a.test", [None, f"https://ada:{USED}@a.test\n", f"https://ada:{OTHER}@a.test\n"]),
        ("npm", "npm:a.test", _TWO_NPM_TOKENS),
        ("npm", "npm:a.test", [None, f"{_NPM.format(USED)}//a.test:_authToken={OTHER}\n"]),
        ("pnpm", "npm:a.test", [_NPM.format(OTHER), None, _NPM.format(USED)]),
        ("terraform", "terraform:a.test", [None, None, _terraform({"a.test": {"token": USED, "org": OTHER}})]),
        ("terraform", "terraform:a.test", [_TERRAFORM.format(OTHER), None, _terraform({"a.test": {"token": USED}})]),
    ],
)
def test_integrate_keeps_a_shadowed_duplicate_credential_as_a_previous_version(
    place: Place, tool: str, name: str, texts: list
) -> None:
    _write(place, tool, texts)
    said = place.fw("integrate", tool).output
    assert OTHER.encode() in place.helpers.command.fw("get --service", SERVICE, "--version", "1", name).out
    assert USED in place.helpers.get(name)
    assert f"several values for {name}" in said
    assert "made-up" not in said


def test_two_values_for_one_entry_are_rejected_without_version_history(
    place: Place, monkeypatch: pytest.MonkeyPatch
) -> None:
    def keeps_history(self):
        yield from ()
        return False

    monkeypatch.setattr(LoginWriter, "_keeps_history", keeps_history)
    files = _write(place, "npm", _TWO_NPM_TOKENS)
    done = place.fw("integrate npm", status=12)
    assert _read(files) == files
    assert "several values" in done.err
    _write(place, "npm", [None, _NPM.format(USED) * 2])
    place.fw("integrate npm")


def test_integrate_keeps_a_shadowed_duplicate_npm_token_in_the_keyrings_version_history(place: Place, keyring) -> None:
    address = keyring.start().bus.address
    for environment in (place.helpers.env, place.helpers.command.env):
        environment.update(FACTORYWAGER_STORE="secret-service", DBUS_SESSION_BUS_ADDRESS=address)
    _write(place, "npm", _TWO_NPM_TOKENS)
    place.fw("integrate npm")
    older = place.helpers.command.fw("--store secret-service get --service", SERVICE, "--version", "1", "npm:a.test")
    assert OTHER.encode() in older.out


def test_integrate_fails_if_npmrc_has_more_duplicate_tokens_than_the_version_history_holds(place: Place) -> None:
    files = _write(place, "npm", [None, "".join(_NPM.format(f"made-up-{number}") for number in range(11))])
    place.fw("integrate npm", status=12)
    assert _read(files) == files


def test_a_terraform_login_without_a_token_does_not_block_the_undo(place: Place) -> None:
    logins = _terraform({"a.test": {}, "b.test": {"token": OTHER}})
    files = _write(place, "terraform", [_TERRAFORM.format(USED), None, logins])
    place.fw("integrate terraform")
    place.fw("integrate terraform --undo")
    assert USED in str(_read(files))


def test_integrate_undo_writes_back_only_the_effective_one_of_two_duplicate_npm_tokens(place: Place) -> None:
    files = _write(place, "npm", _TWO_NPM_TOKENS)
    place.fw("integrate npm")
    place.fw("integrate npm --undo")
    assert list(_read(files).values()) == [_NPM.format(USED)]


def test_dry_run_or_failed_integrate_stores_neither_of_two_duplicate_npm_tokens(
    place: Place, monkeypatch: pytest.MonkeyPatch
) -> None:
    def fail(*_):
        raise PlatformError("no login")

    monkeypatch.setattr(LoginVerifier, "verify", fail)
    files = _write(place, "npm", _TWO_NPM_TOKENS)
    place.fw("integrate npm --dry-run")
    assert "no login" in place.fw("integrate npm", status=PlatformError.exit_status).err
    assert (place.helpers.names(), _read(files)) == ([], files)


@pytest.mark.parametrize(
    ("tool", "texts"),
    [
        ("aws", [_AWS.format(OTHER), _AWS.format(USED)]),
        ("docker", _docker({"a.test": _login("", identitytoken=USED)})),
        ("docker", _docker({"a.test": _login(""), "b.test": _login(USED)})),
        ("terraform", [None, None, _terraform({"a.test": {"token": USED}, "b.test": {"org": "shop"}})]),
    ],
)
def test_integrate_undo_restores_every_field_of_a_moved_credential(place: Place, tool: str, texts: list) -> None:
    files = _write(place, tool, texts)
    place.fw("integrate", tool)
    assert USED not in str(_read(files))
    place.fw("integrate", tool, "--undo")
    assert _read(files) == files


@pytest.mark.parametrize(
    ("tool", "texts"),
    [
        (
            "cargo",
            [
                '[registries.a]\nindex = "sparse+https://a.test/"\n[registries.b]\nindex = "sparse+https://a.test/"\n',
                f'[registries.a]\ntoken = "{USED}"\n[registries.b]\ntoken = "{OTHER}"\n',
            ],
        ),
        ("pip", [f"[global]\nindex-url=https://ada:{USED}@a.test\n[install]\nindex-url=https://ada:{OTHER}@a.test\n"]),
    ],
)
def test_integrate_fails_if_two_different_active_credentials_would_share_a_store_entry(
    place: Place, tool: str, texts: list
) -> None:
    files = _write(place, tool, texts)
    place.fw("integrate", tool, status=12)
    assert _read(files) == files
    _write(place, tool, [text.replace(OTHER, USED) for text in texts])
    place.fw("integrate", tool)


def test_integrate_fails_if_it_would_push_the_stored_value_out_of_the_version_history(place: Place) -> None:
    place.helpers.set("npm:a.test", OTHER)
    files = _write(place, "npm", [None, "".join(_NPM.format(f"made-up-{number}") for number in range(10))])
    place.fw("integrate npm", status=12)
    assert _read(files) == files
    assert place.helpers.get("npm:a.test") == OTHER


@pytest.mark.parametrize("options", [(), ("--dry-run",)])
@pytest.mark.parametrize(
    ("tool", "texts", "line"),
    [
        ("aws", [None, _AWS.format(f"{USED} {OTHER}")], 3),
        ("cargo", [None, f'[registry]\ntoken = "{USED}" # old token: ghp_{"madeUp7Qb" * 4}\n'], 2),
        ("docker", ['{"auths": {"a.test": {"password": "made-up-other", "password": "made-up-used"}}}'], 1),
        ("kubectl", [f"users:\n- name: a\n  user:\n    token: {USED} # ghp_{'madeUp7Qb' * 4}\n"], 4),
        ("npm", [None, _NPM.format(f"{USED} ; ghp_{'madeUp7Qb' * 4}")], 1),
    ],
)
def test_integrate_fails_if_it_would_remove_a_value_that_undo_cannot_restore(
    place: Place, tool: str, texts: list, line: int, options: tuple[str, ...]
) -> None:
    files = _write(place, tool, texts)
    done = place.fw("integrate", tool, *options, status=12)
    assert f":{line}: the setup would remove a value" in done.err
    assert "made" not in done.err
    assert _read(files) == files
    assert place.helpers.names() == []


def test_a_setup_fails_if_the_tool_s_parser_drops_a_part_of_a_value(
    place: Place, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("factorywager.addons.integrations.setup.npm.parse_npmrc_value", lambda text: text[:-1])
    files = _write(place, "npm", [None, _NPM.format(USED)])
    place.fw("integrate npm", status=12)
    assert _read(files) == files


@pytest.mark.parametrize(
    ("tool", "texts"),
    [
        ("cargo", [None, f'[registry]\ntoken = "{USED}" # from https://crates.io/settings/tokens, until 2030-01-31\n']),
        ("docker", _docker({"a.test": {"username": "ada", "password": "caf\u00e9/%41\\n"}})),
        ("kubectl", [_KUBE_KEY.format(b64encode(_PEM % b"CERTIFICATE").decode(), b64encode(_BAG + _KEY).decode())]),
        ("git", [None, f"https://ada:{USED}@a.test\nhttps://ada:x%2541y@a.test\n"]),
        ("git", [None, f"https://ghp_{'madeUp7Qb' * 4}:x-oauth-basic@a.test\n"]),
        ("git", [None, "".join(f"https://ghp_{'madeUp7Qb' * 4}{number}:@a.test\n" for number in (1, 2))]),
    ],
)
def test_integrate_succeeds_if_a_credential_has_a_comment_or_an_alternative_syntax(
    place: Place, tool: str, texts: list
) -> None:
    _write(place, tool, texts)
    place.fw("integrate", tool)


@pytest.mark.parametrize("comment", ["# token: laptop, expires in March", f"# old token: {OTHER}"])
@pytest.mark.parametrize("tool", ["cargo", "kubectl"])
def test_integrate_keeps_a_comment_that_may_be_a_remark_or_a_spare_token(place: Place, tool: str, comment: str) -> None:
    texts: dict[str, list] = {
        "cargo": [None, f'[registry]\ntoken = "{USED}" {comment}\n'],
        "kubectl": [f"users:\n- name: a\n  user:\n    token: {USED} {comment}\n"],
    }
    files = _write(place, tool, texts[tool])

    assert "made-up" not in place.fw("integrate", tool).output
    assert comment in str(_read(files))
    assert USED not in str(_read(files))

    place.fw("integrate", tool, "--undo")
    assert _read(files) == files


def test_a_commented_kubectl_token_stays_in_the_file(place: Place) -> None:
    files = _write(place, "kubectl", [f"users:\n- name: a\n  user:\n    # {OTHER}\n    token: {USED}\n"])
    assert "made-up" not in place.fw("integrate kubectl").output
    assert OTHER in str(_read(files))
    place.fw("integrate kubectl --undo")
    assert _read(files) == files


def test_a_kubectl_token_that_is_a_yaml_alias_stays_in_the_file(place: Place) -> None:
    users = f"- name: a\n  user:\n    token: &shared {USED}\n- name: b\n  user:\n    token: *shared\n"
    files = _write(place, "kubectl", [f"users:\n{users}"])
    place.fw("integrate kubectl", status=12)
    assert _read(files) == files


@pytest.mark.parametrize("key", ["head,tail", "head;", "it's"])
def test_aws_secret_key_with_punctuation_survives_integrate_and_undo(place: Place, key: str) -> None:
    files = _write(place, "aws", [None, _AWS.format(key)])
    place.fw("integrate aws")
    assert place.helpers.command.fw("helper aws default").json()["SecretAccessKey"] == key
    place.fw("integrate aws --undo")
    assert _read(files) == files


def test_an_undo_restores_aws_keys_beside_a_new_session_token(place: Place) -> None:
    (file,) = _write(place, "aws", [None, _AWS.format(USED) + f"aws_session_token = {OTHER}\n"])
    place.fw("integrate aws")
    file.write_text("[default]\naws_session_token = \n")
    place.fw("integrate aws --undo")
    assert file.read_text() == _AWS.format(USED) + "aws_session_token = \n"


def test_integrate_undo_writes_the_stored_aws_key_id_beside_a_newer_secret_key(place: Place) -> None:
    (file,) = _write(place, "aws", [None, _AWS.format(OTHER)])
    place.fw("integrate aws")
    file.write_text(f"[default]\naws_secret_access_key = {USED}\n")
    place.fw("integrate aws --undo")
    assert file.read_text() == _AWS.format(USED)


@pytest.mark.parametrize(
    ("tool", "text"),
    [
        ("cargo", f'[registry]\ntoken = "{OTHER}"\n'),
        (
            "kubectl",
            f"users:\n- name: a\n  user:\n    token: {USED}\n- name: b\n  user:\n    as: c\n    token: {OTHER}\n",
        ),
    ],
)
def test_a_setup_warns_of_a_token_that_stays_in_plaintext(place: Place, tool: str, text: str) -> None:
    files = _write(place, tool, [text])
    assert re.search(r"warning: .* stays? in plaintext", place.fw("integrate", tool).output)
    assert OTHER in str(_read(files))


@pytest.mark.parametrize(
    ("tool", "texts", "edit", "name"),
    [
        ("aws", [None, _AWS.format(USED)], "role_arn = arn:aws:iam::1:role/a\n", "aws:default"),
        ("npm", [None, _NPM.format(USED)], _NPM.format("${TOKEN}"), "npm:a.test"),
        ("kubectl", [f"users:\n- name: a\n  user:\n    token: {USED}\n"], "    username: ada\n", "kubectl:a"),
    ],
)
def test_integrate_undo_lists_a_credential_that_it_does_not_write_back(
    place: Place, tool: str, texts: list, edit: str, name: str
) -> None:
    (file,) = _write(place, tool, texts)
    place.fw("integrate", tool)
    assert "Not written back" not in place.fw("integrate", tool, "--undo", "--dry-run").output
    file.write_text(file.read_text() + edit)
    assert f"Not written back: {name}." in place.fw("integrate", tool, "--undo").output


@pytest.mark.parametrize("tokens", [(USED, "${TOKEN}"), ("${TOKEN}", USED)])
def test_integrate_npm_fails_if_a_registry_has_both_a_token_and_a_variable_in_npmrc(
    place: Place, tokens: tuple[str, str]
) -> None:
    files = _write(place, "npm", [None, "".join(map(_NPM.format, tokens))])
    done = place.fw("integrate npm", status=12)
    assert "environment variable" in done.err
    assert _read(files) == files


def test_integrate_npm_fails_if_a_variable_in_npmrc_would_override_the_stored_token(place: Place) -> None:
    place.helpers.set(f"npm:{npm.DEFAULT_REGISTRY}", USED)
    _write(place, "npm", [None, f"//{npm.DEFAULT_REGISTRY}/:_authToken=${{TOKEN}}\n"])
    place.fw("integrate npm", status=12)


def test_pnpm_gets_no_helper_for_a_registry_whose_token_is_a_variable(place: Place) -> None:
    _write(place, "pnpm", [None, None, _NPM.format(USED) + "//b.test/:_authToken=${TOKEN}\n"])
    assert "b.test/:tokenHelper" not in place.fw("integrate pnpm").output


_HUB = "https://index.docker.io/v1/"
_SESSION = {f"{_HUB}access-token": _login(OTHER), f"{_HUB}refresh-token": _login(USED)}


def test_each_token_of_a_docker_hub_session_has_its_own_entry(place: Place) -> None:
    files = _write(place, "docker", _docker({_HUB: _login("made-up-password"), **_SESSION}))
    assert "warning" not in place.fw("integrate docker").output
    for key, value in zip(_SESSION, (OTHER, USED), strict=True):
        answer = place.helpers.command.fw("helper docker get", stdin=key)
        assert answer.json()["Secret"] == value
    place.fw("integrate docker --undo")
    assert _read(files) == files


def test_integrate_undo_restores_a_docker_hub_refresh_token_misfiled_by_release_1_8_2(place: Place) -> None:
    place.helpers.set("docker:ada@index.docker.io", USED)
    config = {"auths": {key: {} for key in _SESSION}, "credHelpers": {"index.docker.io": "factorywager"}}
    (file,) = _write(place, "docker", [json.dumps(config)])
    place.fw("integrate docker --undo")
    assert json.loads(file.read_text()) == {"auths": _SESSION | {f"{_HUB}access-token": {}}}
