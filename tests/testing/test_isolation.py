"""`isolated_secrets`: every way in leads to one memory store, and none to the developer's own keyring."""

import asyncio
import os
import re
import sys
from pathlib import Path

import pytest

import factorywager
from factorywager import AsyncSecrets, aio, blocking
from factorywager.blocking import HybridConfig, Secrets, SecretsManager
from factorywager.blocking import secrets as imported_before
from factorywager.stores.memory import MemoryStore
from factorywager.testing import IsolatedSecrets, isolated
from harness.command_line import CommandLine
from harness.forks import fork, status_of
from harness.in_process import fw

SERVICE = "com.example.isolated"

pytest_plugins = ["pytester"]


def test_every_api_and_store_name_uses_the_same_isolated_store(isolated_secrets: IsolatedSecrets) -> None:
    imported_before.set(SERVICE, "one", "1")
    asyncio.run(aio.secrets.set(SERVICE, "two", "2"))
    asyncio.run(factorywager.secrets.set(SERVICE, "three", "3"))
    Secrets().set(SERVICE, "four", "4")
    asyncio.run(AsyncSecrets().set(SERVICE, "five", "5"))
    SecretsManager(service=SERVICE).store_securely("six", "6")
    Secrets("secret-service").set(SERVICE, "seven", "7")
    Secrets("vault").set(SERVICE, "eight", "8")
    Secrets("auto").set(SERVICE, "nine", "9")
    fw(f"set ten 10 --service {SERVICE} --quiet")
    fw(f"--store auto set eleven 11 --service {SERVICE} --quiet")
    words = "one two three four five six seven eight nine ten eleven"
    expected = {word: str(number) for number, word in enumerate(words.split(), 1)}
    for reader in (isolated_secrets.secrets, imported_before, Secrets(), Secrets("keychain"), blocking.secrets):
        assert reader.get_many(SERVICE) == expected
    assert asyncio.run(aio.secrets.get_many(SERVICE)) == expected
    assert HybridConfig(service=SERVICE).resolve("one") == "1"
    assert fw(f"get seven --service {SERVICE}").text == "7\n"
    assert not isolated_secrets.home.exists()
    assert isolated_secrets.attempts == []


def test_doctor_does_not_access_the_real_keyring(
    isolated_secrets: IsolatedSecrets, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.chdir(tmp_path)  # in a checkout, it would start git
    fw("doctor --quiet")
    assert isolated_secrets.attempts == []


def test_existing_client_returns_to_its_real_store_after_isolation(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("FACTORYWAGER_STORE", "vault")
    monkeypatch.setenv("FACTORYWAGER_HOME", str(tmp_path / "own"))
    own = Secrets(cache=60, interactive=False)
    own.set(SERVICE, "token", "the developer's")
    assert own.get(SERVICE, "token") == "the developer's"  # and it is in the cache
    with isolated(tmp_path / "children") as made:
        assert own.get(SERVICE, "token") is None
        own.set(SERVICE, "token", "the test's")
        assert own.get(SERVICE, "token") == "the test's"
        own.close()
        assert made.secrets.get(SERVICE, "token") == "the test's"
    assert own.get(SERVICE, "token") == "the developer's"
    assert os.environ["FACTORYWAGER_HOME"] == str(tmp_path / "own")


def test_client_created_during_isolation_uses_the_real_store_afterwards(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    with isolated():
        made = Secrets("vault")  # as a module's function that makes it once
        made.set(SERVICE, "token", "made-up-1")
    assert made.get(SERVICE, "token") is None
    made.set(SERVICE, "token", "made-up-2")
    assert Secrets("vault").get(SERVICE, "token") == "made-up-2"


@pytest.mark.long
def test_subprocess_uses_a_separate_isolated_vault(isolated_secrets: IsolatedSecrets, tmp_path: Path) -> None:
    isolated_secrets.secrets.set(SERVICE, "token", "of the parent")
    child = CommandLine(tmp_path)
    child.env = dict(os.environ)  # exactly what a child process inherits
    get = f"get token --service {SERVICE}"

    child.fw(get, status=3)
    isolated_secrets.children().set(SERVICE, "token", "for the child")
    assert child.fw(get).text == "for the child\n"
    assert isolated_secrets.secrets.get(SERVICE, "token") == "of the parent"
    assert child.fw(f"--store secret-service {get}", status=10).out == b""
    assert child.fw(f"--store auto {get}").text == "for the child\n"


@pytest.mark.long
def test_directly_constructed_keyring_store_is_blocked_and_fails_the_test(pytester: pytest.Pytester) -> None:
    pytester.makepyfile(
        """
        from factorywager import Secrets, AsyncSecrets
        from factorywager.stores.secret_service.store import SecretServiceStore
        import asyncio, pytest

        def test_blocking(isolated_secrets):
            assert Secrets(SecretServiceStore(), interactive=False).safe_get("com.example", "n") is None

        def test_asyncio(isolated_secrets):
            call = AsyncSecrets(SecretServiceStore(), interactive=False).safe_get("com.example", "n")
            assert asyncio.run(call) is None

        def test_after(isolated_secrets):
            assert Secrets().get("com.example", "n") is None
        """
    )
    result = pytester.runpytest_subprocess("-q", "-W", "ignore", "-p", "no:randomly", "-p", "no:xdist")
    result.assert_outcomes(passed=3, errors=2)
    result.stdout.fnmatch_lines(["*tried to access the session bus*"])


def test_memory_store_variable_works_without_the_fixture(monkeypatch: pytest.MonkeyPatch) -> None:
    """Without the fixture: the environment counts when a ready-made object is first used, not when it is imported."""
    from factorywager.stores.memory import get_process_store

    fresh = Secrets()  # as at a module's top
    monkeypatch.setenv("FACTORYWAGER_STORE", "memory")
    fresh.set(SERVICE, "token", "made-up")
    try:
        assert "memory" in repr(fresh)
        assert Secrets().get(SERVICE, "token") == "made-up"
        assert asyncio.run(AsyncSecrets("memory").get(SERVICE, "token")) == "made-up"
        Secrets("memory").close()
        assert Secrets("memory").get(SERVICE, "token") == "made-up"
        assert Secrets(MemoryStore()).get(SERVICE, "token") is None  # an object is its own
    finally:
        get_process_store().clear()


def test_unknown_store_in_factorywager_store_variable_fails_at_first_use_not_construction(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    from factorywager.errors import ArgumentValueError

    monkeypatch.setenv("FACTORYWAGER_STORE", "attic")
    secrets = Secrets()
    with pytest.raises(ArgumentValueError, match="FACTORYWAGER_STORE"):
        secrets.get(SERVICE, "token")
    monkeypatch.setenv("FACTORYWAGER_STORE", "memory")
    assert secrets.get(SERVICE, "token") is None


def test_nested_isolated_block_starts_empty_and_restores_the_outer_store_on_exit(
    isolated_secrets: IsolatedSecrets,
) -> None:
    """As when a session's fixture starts an application, and a test wants a store of its own."""
    Secrets().set(SERVICE, "token", "outer")
    with isolated() as inner:
        assert Secrets().get(SERVICE, "token") is None
        Secrets().set(SERVICE, "token", "inner")
        assert inner.secrets.get(SERVICE, "token") == "inner"
    assert Secrets().get(SERVICE, "token") == "outer"
    assert not inner.home.parent.exists()


@pytest.mark.parametrize("value", ["one", "two"])
def test_variables_set_by_load_do_not_leak_into_the_next_test(
    isolated_secrets: IsolatedSecrets, tmp_path: Path, monkeypatch: pytest.MonkeyPatch, value: str
) -> None:
    (tmp_path / "factorywager.toml").write_text(f'[project]\nname = "{SERVICE}"\n[secrets.TOKEN_OF_A_TEST]\n')
    monkeypatch.chdir(tmp_path)
    isolated_secrets.secrets.set(SERVICE, "token-of-a-test", value)
    assert blocking.load()
    assert os.environ["TOKEN_OF_A_TEST"] == value


@pytest.mark.skipif(not hasattr(os, "fork"), reason="this system does not fork")
def test_forked_child_uses_the_isolated_vault_for_subprocesses(isolated_secrets: IsolatedSecrets) -> None:
    Secrets().set(SERVICE, "token", "of the parent")

    def child() -> None:
        assert Secrets().get(SERVICE, "token") is None
        Secrets().set(SERVICE, "token", "of the child")

    assert status_of(fork(child)) == 0
    assert isolated_secrets.children().get(SERVICE, "token") == "of the child"
    assert Secrets().get(SERVICE, "token") == "of the parent"


def _example(mark: str) -> str:
    guide = Path(__file__).parents[2] / "docs" / "guides" / "library.md"
    (example,) = re.findall(rf"<!-- {mark} -->\n```python\n(.*?)^```", guide.read_text(), re.M | re.S)
    return str(example)


@pytest.mark.long
def test_documented_pytest_example_passes(pytester: pytest.Pytester) -> None:
    pytester.makepyfile(_example("isolated"))
    pytester.runpytest_subprocess("-q", "-p", "no:xdist").assert_outcomes(passed=1)


@pytest.mark.long
def test_documented_unittest_and_django_examples_pass(pytester: pytest.Pytester) -> None:
    pytester.makepyfile(
        test_tool=f"import sys; sys.modules['pytest'] = None\n{_example('unittest')}",
        runner=_example("runner"),
        settings="SECRET_KEY, TEST_RUNNER = 'made-up', 'runner.IsolatedRunner'",
        test_keyring="""
        from django.test import SimpleTestCase
        from factorywager.blocking import Secrets

        class TestKeyring(SimpleTestCase):
            def test_it_is_not_reached(self):
                Secrets("secret-service").set("com.example.tool", "token", "made-up")
                assert Secrets().get("com.example.tool", "token") == "made-up"
        """,
        parallel="""
        from django.test import SimpleTestCase
        from factorywager.blocking import Secrets

        class TestOne(SimpleTestCase):
            def test_the_store_is_its_own(self):
                assert Secrets().list("com.example.tool") == []
                Secrets().set("com.example.tool", "token", "made-up")

        class TestTwo(TestOne):
            pass

        class TestThree(TestOne):  # the first two may begin at the same moment
            pass
        """,
    )
    done = pytester.run(sys.executable, "-m", "unittest", "test_tool")
    assert done.ret == 0
    django = [sys.executable, "-m", "django", "test", "--settings", "settings", "--pythonpath", "."]
    done = pytester.run(*django)
    assert done.ret == 0
    done.stderr.fnmatch_lines(["Ran 2 tests*"])
    done = pytester.run(*django, "--parallel", "2", "parallel")
    assert done.ret == 0
    done.stderr.fnmatch_lines(["Ran 3 tests*"])


@pytest.mark.external
def test_write_commands_fail_on_the_memory_store(command: CommandLine) -> None:
    for line in ("set x", "store-token", "generate-jwt"):
        done = command.fw(line, stdin="made-up-value", env={"FACTORYWAGER_STORE": "memory"}, status=2)
        assert done.out == b""
        assert "nothing was stored" in done.err
