"""Whatever `integrate` removes from a tool's files is in the store afterwards."""

from __future__ import annotations

import json
from base64 import b64encode
from pathlib import Path

import pytest

from factorywager.addons.integrations.setup.files import tool_paths
from factorywager.addons.integrations.setup.integrations import Integrations
from factorywager.addons.integrations.setup.verification import LoginVerifier
from factorywager.errors import PlatformError

from .conftest import SERVICE, Helpers
from .integrating import done_by, integrate, prepared
from .programs import Place

pytestmark = pytest.mark.external

USED, OTHER = "made-up-used", "made-up-other"
_NPM = "//a.test/:_authToken={}\n"
_TWO_NPM_TOKENS = [None, _NPM.format(OTHER) + _NPM.format(USED)]
_AWS = "[default]\naws_access_key_id = A\naws_secret_access_key = {}\n"
_TERRAFORM = 'credentials "a.test" {{\n  token = "{}"\n}}\n'


@pytest.fixture
def place(helpers: Helpers, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Place:
    """No tool is asked for its login."""

    def verify(self, login, calls):
        yield from ()
        return self.plan(login, calls)

    monkeypatch.setattr(LoginVerifier, "verify", verify)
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
def test_a_second_value_goes_to_the_history(place: Place, tool: str, name: str, texts: list) -> None:
    _write(place, tool, texts)
    said = done_by(place, tool)
    assert OTHER.encode() in place.helpers.command("get", "--service", SERVICE, "--version", "1", name).out
    assert USED in place.helpers.get(name)
    assert f"several values for {name}" in said
    assert "made-up" not in said


def test_a_second_value_needs_a_history(place: Place, monkeypatch: pytest.MonkeyPatch) -> None:
    def keeps_history(self):
        yield from ()
        return False

    monkeypatch.setattr(Integrations, "_keeps_history", keeps_history)
    files = _write(place, "npm", _TWO_NPM_TOKENS)
    done = integrate(place, "npm")
    assert (done.status, _read(files)) == (12, files)
    assert "several values" in done.err
    _write(place, "npm", [None, _NPM.format(USED) * 2])
    done_by(place, "npm")


def test_a_keyring_s_history_keeps_a_second_value(place: Place, keyring) -> None:
    address = keyring.start().bus.address
    for environment in (place.helpers.env, place.helpers.command.env):
        environment.update(FACTORYWAGER_STORE="secret-service", DBUS_SESSION_BUS_ADDRESS=address)
    _write(place, "npm", _TWO_NPM_TOKENS)
    done_by(place, "npm")
    older = place.helpers.command(
        "--store", "secret-service", "get", "--service", SERVICE, "--version", "1", "npm:a.test"
    )
    assert OTHER.encode() in older.out


def test_more_values_than_the_history_holds_stay_in_their_file(place: Place) -> None:
    files = _write(place, "npm", [None, "".join(_NPM.format(f"made-up-{number}") for number in range(11))])
    assert (integrate(place, "npm").status, _read(files)) == (12, files)


def test_a_terraform_login_without_a_token_does_not_block_the_undo(place: Place) -> None:
    logins = _terraform({"a.test": {}, "b.test": {"token": OTHER}})
    files = _write(place, "terraform", [_TERRAFORM.format(USED), None, logins])
    done_by(place, "terraform")
    done_by(place, "terraform", "--undo")
    assert USED in str(_read(files))


def test_an_undo_leaves_only_the_token_that_npm_used(place: Place) -> None:
    files = _write(place, "npm", _TWO_NPM_TOKENS)
    done_by(place, "npm")
    done_by(place, "npm", "--undo")
    assert list(_read(files).values()) == [_NPM.format(USED)]


def test_a_dry_run_or_failure_stores_neither_value(place: Place, monkeypatch: pytest.MonkeyPatch) -> None:
    def fail(*_):
        raise PlatformError("no login")

    monkeypatch.setattr(LoginVerifier, "verify", fail)
    files = _write(place, "npm", _TWO_NPM_TOKENS)
    done_by(place, "npm", "--dry-run")
    assert "no login" in integrate(place, "npm").err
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
def test_an_undo_brings_back_every_field(place: Place, tool: str, texts: list) -> None:
    files = _write(place, tool, texts)
    done_by(place, tool)
    assert USED not in str(_read(files))
    done_by(place, tool, "--undo")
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
def test_two_logins_that_are_both_in_use_are_rejected(place: Place, tool: str, texts: list) -> None:
    files = _write(place, tool, texts)
    assert (integrate(place, tool).status, _read(files)) == (12, files)
    _write(place, tool, [text.replace(OTHER, USED) for text in texts])
    done_by(place, tool)
