"""A project over real stores: the vault, and the desktop's keyring; both facades, other processes' entries, locks."""

import asyncio
import os
import subprocess
import sys
from pathlib import Path
from typing import Any

import pytest

from factorywager import aio, blocking
from factorywager.errors import AccessError, NotFoundError, StoreError
from harness.stores import OS_STORE, open_store

pytestmark = pytest.mark.external

_PROJECT = """
[project]
name = "com.example.real"
[profiles.dev]
inherits = ["default"]
[secrets.A]
[secrets.B]
[secrets.KEY]
encoding = "base64"
[secrets.URL]
compose = "https://${A|percent}@h"
[secrets.MADE]
required = false
generate = { kind = "password", length = 24, in = ["dev"] }
[secrets.ELSEWHERE]
chain = ["env"]
"""


@pytest.fixture(params=["vault with a key file", OS_STORE])
def secrets(request: pytest.FixtureRequest, tmp_path: Path) -> Any:
    store = open_store(request.param, tmp_path / "store", request.getfixturevalue)
    facade = blocking.Secrets(store, interactive=False)
    yield facade
    for info in facade.list("com.example.real") + facade.list("com.example.real/dev"):
        facade.delete(info.service, info.name)
    facade.close()


@pytest.fixture
def project(tmp_path: Path, monkeypatch: pytest.MonkeyPatch, secrets: blocking.Secrets) -> Path:
    (tmp_path / "factorywager.toml").write_text(_PROJECT)
    secrets.set_many("com.example.real", {"a": "zwei €/", "b": "below", "key": "cGxhaW4="})
    secrets.set("com.example.real/dev", "b", "of dev")
    monkeypatch.setenv("ELSEWHERE", "https://u:fw://com.example.real/a|percent@h/")
    return tmp_path


_WANTED = {
    "A": "zwei €/",
    "B": "of dev",
    "KEY": "plain",
    "URL": "https://zwei%20%E2%82%AC%2F@h",
    "ELSEWHERE": "https://u:zwei%20%E2%82%AC%2F@h/",
}


def test_blocking_and_async_resolve_all_return_the_same_values(project: Path, secrets: blocking.Secrets) -> None:
    assert blocking.resolve_all(directory=project, profile="dev", secrets=secrets) == _WANTED
    assert asyncio.run(aio.resolve_all(directory=project, profile="dev", secrets=secrets)) == _WANTED


def test_a_generated_value_is_stored_in_its_profile_and_reused(project: Path, secrets: blocking.Secrets) -> None:
    made = blocking.resolve("MADE", directory=project, profile="dev", secrets=secrets, mint=True)
    assert len(made) == 24
    assert secrets.get("com.example.real/dev", "made") == made
    assert asyncio.run(aio.resolve("MADE", directory=project, profile="dev", secrets=secrets, mint=True)) == made
    with pytest.raises(NotFoundError):
        blocking.resolve("MADE", directory=project, secrets=secrets, mint=True)


@pytest.mark.long
def test_concurrent_processes_get_the_same_generated_value(project: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("FACTORYWAGER_STORE", "vault")
    code = (
        "import sys; from factorywager.blocking import resolve; sys.stdin.read(1);"
        f"print(resolve('MADE', directory={str(project)!r}, profile='dev', mint=True))"
    )
    children = [
        subprocess.Popen([sys.executable, "-c", code], stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
        for _ in range(4)
    ]
    for child in children:
        assert child.stdin is not None
        child.stdin.write("x")
        child.stdin.flush()
    made = {child.communicate(timeout=60)[0] for child in children}
    assert len(made) == 1
    assert len(made.pop().strip()) == 24


def test_a_locked_keyring_fails_instead_of_falling_back_to_the_environment(keyring: Any, tmp_path: Path) -> None:
    keyring.start()
    (tmp_path / "factorywager.toml").write_text(_PROJECT)
    facade = blocking.Secrets("secret-service", interactive=False)
    facade.set_many("com.example.real", {"a": "one", "b": "two", "key": "cGxhaW4="})
    keyring.lock()
    os.environ["A"] = "of the environment"
    try:
        with pytest.raises(AccessError) as caught:
            blocking.resolve("A", directory=tmp_path, secrets=facade)
    finally:
        del os.environ["A"]
        facade.close()
    assert "A could not be read" in str(caught.value)


def test_a_vault_without_its_key_fails_instead_of_falling_back_to_the_environment(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    (tmp_path / "factorywager.toml").write_text(_PROJECT)
    facade = blocking.Secrets("vault")
    facade.set("com.example.real", "a", "one")
    facade.close()
    for path in [path for path in Path(os.environ["FACTORYWAGER_HOME"]).glob("vault-*") if path.suffix != ".db"]:
        path.rename(tmp_path / path.name)  # the key, and its copy
    monkeypatch.setenv("A", "of the environment")
    with pytest.raises(StoreError, match=r"A could not be read: .*key file .* is missing"):
        blocking.resolve("A", directory=tmp_path, secrets=facade)
