"""Python programs written for the released commits still run, and a store written for one passes today's tests.

Each file in `COMMIT/examples` is an example of that commit's documentation, or a program that ran with its source.
"""

from __future__ import annotations

import gc
import os
import runpy
import warnings
from collections.abc import Iterator
from pathlib import Path
from typing import Any
from unittest import mock

import pytest

import factorywager
from factorywager import aio, blocking
from factorywager.blocking import HybridConfig, Secrets, SecretsManager
from factorywager.errors import NotFoundError
from factorywager.model.settings import DEFAULT_SERVICE
from factorywager.testing import StoreConformance

HERE = Path(__file__).parent
STORE = HERE / "6cf2ae4/examples/store.txt"
SERVICE = "com.example.shop"


@pytest.fixture(autouse=True)
def own_objects(own_environment: None, monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> Iterator[None]:
    """A vault, a directory, and ready-made objects of the test's own, as a new process has them."""
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("FACTORYWAGER_STORE", "vault")
    for module in (factorywager, aio, blocking):
        monkeypatch.delitem(vars(module), "secrets", raising=False)
    yield
    for module in (factorywager, aio, blocking):
        vars(module).pop("secrets", None)


@pytest.mark.external
@pytest.mark.parametrize(
    "example", sorted(HERE.glob("*/examples/*.txt")), ids=lambda path: f"{path.parts[-3]}-{path.stem}"
)
def test_program_runs(example: Path) -> None:
    gc.collect()  # what earlier tests left behind may warn when it goes, and that is no warning of this program
    with mock.patch.dict(os.environ), warnings.catch_warnings(record=True) as caught:
        warnings.simplefilter("always")
        warnings.simplefilter("always", ResourceWarning)
        runpy.run_path(str(example), run_name="__main__")
    expected = {FutureWarning} if example.stem == "services" else set()
    assert {warning.category for warning in caught} == expected, [str(warning.message) for warning in caught]


class TestStoreOfVersion1_3(StoreConformance):
    @pytest.fixture
    def facade(self) -> str:
        return "blocking"  # one is enough to see whether the store fits

    @pytest.fixture
    def store(self) -> Any:
        return runpy.run_path(str(STORE))["DictionaryStore"]()


def test_a_store_of_version_1_3_reads_its_options_and_is_cached() -> None:
    store = runpy.run_path(str(STORE))["DictionaryStore"]()
    secrets, other = Secrets(store, cache=60), Secrets(store)
    secrets.set(SERVICE, "token", "made-up-1", persist="local", allow_unrestricted_access=True)
    other.set(SERVICE, "other", "made-up-2")
    assert store.persisted == [("local", True), ("enterprise", False)]

    assert secrets.get(SERVICE, "token") == "made-up-1"
    store.get = None  # whoever asks the store now fails
    assert secrets.get(SERVICE, "token") == "made-up-1"
    del store.get
    other.set(SERVICE, "token", "made-up-3")
    assert secrets.get(SERVICE, "token") == "made-up-3"


def test_the_default_service_is_the_last_place_that_is_looked_at(monkeypatch: pytest.MonkeyPatch) -> None:
    secrets = Secrets("memory", service=SERVICE)
    manager, config = SecretsManager(secrets), HybridConfig(secrets)
    secrets.set(DEFAULT_SERVICE, "api-key", "of the default service")
    with pytest.warns(FutureWarning, match=f"{SERVICE}/api-key was not found, so {DEFAULT_SERVICE}/api-key is used"):
        assert manager.retrieve_securely("api-key") == "of the default service"
    with pytest.warns(FutureWarning):
        assert config.resolve("api-key") == "of the default service"

    with warnings.catch_warnings():
        warnings.simplefilter("error")
        assert config.resolve("api-key", default="other") == "other"
        assert SecretsManager(secrets, service=SERVICE).retrieve_securely("api-key") is None
        with pytest.raises(NotFoundError):
            HybridConfig(secrets, service=SERVICE).resolve("api-key")
        monkeypatch.setenv("API_KEY", "of the environment")
        assert config.resolve("api-key") == "of the environment"
        secrets.set("api-key", "of the service")
        assert config.resolve("api-key") == manager.retrieve_securely("api-key") == "of the service"


def test_writing_leaves_the_default_service_as_it_is_and_says_so() -> None:
    secrets = Secrets("memory", service=SERVICE)
    manager = SecretsManager(secrets)
    secrets.set(DEFAULT_SERVICE, "api-key", "made-up-1")
    with pytest.warns(FutureWarning, match=f"{SERVICE}/api-key was stored, but {DEFAULT_SERVICE}/api-key"):
        manager.store_securely("api-key", "made-up-2")
    with warnings.catch_warnings():
        warnings.simplefilter("error")  # once is enough
        manager.store_securely("api-key", "made-up-3")
        assert manager.retrieve_securely("api-key") == "made-up-3"
    with pytest.warns(FutureWarning, match=f"{SERVICE}/api-key was deleted, but {DEFAULT_SERVICE}/api-key"):
        manager.store_securely("api-key", "")
    assert secrets.get(DEFAULT_SERVICE, "api-key") == "made-up-1"


def test_a_variable_of_the_default_service_comes_after_the_entry_s_own(monkeypatch: pytest.MonkeyPatch) -> None:
    config = HybridConfig(Secrets("memory", service=SERVICE))
    with pytest.raises(NotFoundError, match="variable DB_HOST or the environment variable DATABASE_HOST"):
        config.resolve("db-host")
    monkeypatch.setenv("DATABASE_HOST", "made-up-1")
    assert config.resolve("db-host") == "made-up-1"
    assert config.resolve("db-host", default="made-up-0") == "made-up-0"
    monkeypatch.setenv("DB_HOST", "made-up-2")
    assert config.resolve("db-host") == "made-up-2"
