"""A traceback that shows local variables has no value in any frame of the library, whatever verb it was passed to."""

import asyncio
import traceback
from collections.abc import Callable
from pathlib import Path
from typing import Any

import pytest
from django.core.exceptions import ImproperlyConfigured

import factorywager
from factorywager import AsyncSecrets, Secret, Secrets
from factorywager.blocking import HybridConfig, SecretsManager
from factorywager.contrib.django import database
from factorywager.contrib.keyring import Keyring
from factorywager.errors import CorruptError, UnavailableError, UnreadableWarning
from factorywager.flow import Flow
from factorywager.flow.blocking import run
from factorywager.formats.found import FoundValue
from factorywager.formats.registry import by_name
from factorywager.stores.memory import MemoryStore

pytestmark = pytest.mark.external

VALUE = "made-up-needle-0123456789"
SERVICE = "com.example.locals"
PACKAGE = Path(factorywager.__file__).parent


class Failing(MemoryStore):
    """Fails at every verb, as a bug would."""

    def _fail(self, *args: object, **options: object) -> Any:
        raise RuntimeError("made up")
        yield

    get = set = get_many = set_many = delete = _fail  # type: ignore[assignment]


def _shown(error: BaseException | None) -> list[tuple[str, str]]:
    """The frames of the library in which the value is shown."""
    frames = []
    while error is not None:
        for frame in traceback.TracebackException.from_exception(error, capture_locals=True).stack:
            if Path(frame.filename).is_relative_to(PACKAGE) and VALUE in str(frame.locals):
                frames.append((frame.filename, frame.name))
        error = error.__context__
    return frames


def _calls(facade: Any) -> dict[str, Callable[[], Any]]:
    return {
        "set": lambda: facade.set(SERVICE, "n", VALUE),
        "set of the facade's service": lambda: facade.set("n", VALUE),
        "set of a mapping": lambda: facade.set({"service": SERVICE, "name": "n", "value": VALUE}),
        "set for a wrong time": lambda: facade.set(SERVICE, "n", VALUE, expires=5),
        "set of a wrong kind": lambda: facade.set(SERVICE, "n", VALUE, persist="wrong"),
        "set with NUL": lambda: facade.set(SERVICE, "n", VALUE + "\0"),
        "set with a surrogate": lambda: facade.set(SERVICE, "n", VALUE + "\ud800"),
        "set of no name": lambda: facade.set(SERVICE, "", VALUE),
        "set in the wrong order": lambda: facade.set(SERVICE, VALUE, 5),
        "set of too much": lambda: facade.set(SERVICE, "n", VALUE, VALUE),
        "set with an option that is none": lambda: facade.set(SERVICE, "n", VALUE, token=VALUE),
        "set_many": lambda: facade.set_many(SERVICE, {"n": VALUE}),
        "set_many of no name": lambda: facade.set_many(SERVICE, {"n": VALUE, "": VALUE}),
        "set_many with a number": lambda: facade.set_many(SERVICE, {"n": VALUE, "m": 3}),
    }


def _error(call: Callable[[], Any]) -> BaseException:
    with pytest.raises(Exception) as caught:  # noqa: PT011 - which one is not the point
        call()
    return caught.value


@pytest.mark.parametrize("verb", _calls(None))
def test_traceback_locals_of_a_failed_blocking_call_do_not_contain_the_secret(verb: str) -> None:
    facade = Secrets(Failing(), service=SERVICE, interactive=False)
    assert _shown(_error(_calls(facade)[verb])) == []


@pytest.mark.parametrize("verb", _calls(None))
def test_traceback_locals_of_a_failed_async_call_do_not_contain_the_secret(verb: str) -> None:
    facade = AsyncSecrets(Failing(), service=SERVICE, interactive=False)

    async def main() -> None:
        await _calls(facade)[verb]()

    assert _shown(_error(lambda: asyncio.run(main()))) == []


def test_traceback_locals_of_a_failed_get_or_create_do_not_contain_the_created_value() -> None:
    facade = Secrets(MemoryStore(), interactive=False)
    assert _shown(_error(lambda: facade.get_or_create(SERVICE, "n", lambda: VALUE + "\0"))) == []
    failing = Secrets(Failing(), interactive=False)
    assert _shown(_error(lambda: failing.get_or_create(SERVICE, "n", lambda: VALUE))) == []


def test_traceback_locals_of_secrets_manager_and_hybrid_config_do_not_contain_the_secret() -> None:
    facade = Secrets(Failing(), service=SERVICE, interactive=False)
    assert _shown(_error(lambda: SecretsManager(facade).store_securely("n", VALUE))) == []
    assert _shown(_error(lambda: SecretsManager(facade).store_securely("", VALUE))) == []
    assert _shown(_error(lambda: HybridConfig(facade).resolve("n", default=VALUE))) == []


def test_callers_own_frames_keep_their_local_variables() -> None:
    """The positive control, and what SECURITY.md says."""
    facade = Secrets(Failing(), service=SERVICE, interactive=False)

    def caller(own: str) -> None:
        facade.set(SERVICE, "n", own)

    shown = traceback.TracebackException.from_exception(_error(lambda: caller(VALUE)), capture_locals=True)
    assert any(VALUE in str(frame.locals) for frame in shown.stack)


@pytest.fixture
def unreachable(monkeypatch: pytest.MonkeyPatch) -> None:
    """A server that nobody can reach, and the token for it."""
    monkeypatch.setenv("FACTORYWAGER_STORE", "openbao")
    monkeypatch.setenv("BAO_ADDR", "http://127.0.0.1:1")
    monkeypatch.setenv("BAO_TOKEN", VALUE)


@pytest.mark.usefixtures("unreachable")
def test_traceback_locals_of_a_failed_blocking_get_do_not_contain_the_openbao_token() -> None:
    error = _error(lambda: Secrets("openbao", service=SERVICE, interactive=False).get("n"))
    assert isinstance(error, UnavailableError)
    assert _shown(error) == []


@pytest.mark.usefixtures("unreachable")
def test_traceback_locals_of_a_failed_async_get_do_not_contain_the_openbao_token() -> None:
    async def main() -> None:
        await AsyncSecrets("openbao", service=SERVICE, interactive=False).get("n")

    error = _error(lambda: asyncio.run(main()))
    assert isinstance(error, UnavailableError)
    assert _shown(error) == []


def test_get_of_a_binary_secret_does_not_chain_the_unicode_error_that_holds_its_bytes() -> None:
    """A `UnicodeDecodeError` has all the bytes."""
    facade = Secrets(MemoryStore(), service=SERVICE, interactive=False)
    facade.set("n", Secret(VALUE.encode() + b"\xff"))
    error = _error(lambda: facade.get("n"))
    assert isinstance(error, CorruptError)
    assert error.__context__ is None


@pytest.mark.usefixtures("unreachable")
@pytest.mark.parametrize("password", [VALUE, VALUE + "\0"])
def test_no_frame_shows_a_value_stored_through_python_keyring(password: str) -> None:
    assert _shown(_error(lambda: Keyring().set_password(SERVICE, "alice", password))) == []


def test_no_frame_shows_a_database_url_that_django_rejects(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("FACTORYWAGER_STORE", "vault")
    monkeypatch.setenv("FACTORYWAGER_HOME", str(tmp_path))
    Secrets().set(SERVICE, "url", f"postgres://app:{VALUE}@host:port/db")
    error = _error(lambda: dict(database("url", service=SERVICE)))
    assert isinstance(error, ImproperlyConfigured)
    assert _shown(error) == []


def _read(raw: str) -> Flow[list[FoundValue]]:
    return by_name("pypirc").read(raw.encode(), "a file", {})
    yield


def test_traceback_omits_a_parser_error_that_quotes_the_file() -> None:
    """As `configparser`'s do."""
    error = _error(lambda: run(_read(f"[pypi]\n{VALUE}\n")))
    assert isinstance(error, CorruptError)
    assert VALUE not in "".join(traceback.format_exception(error))


def test_the_callers_own_exception_stays_in_the_traceback() -> None:
    def caller() -> None:
        try:
            raise KeyError("the program's own")
        except KeyError:
            Secrets(Failing(), service=SERVICE, interactive=False).set("n", "")

    assert "the program's own" in "".join(traceback.format_exception(_error(caller)))


def test_traceback_for_an_unreadable_get_many_item_does_not_contain_the_secret() -> None:
    facade = Secrets(MemoryStore(), service=SERVICE, interactive=False)
    facade.set("n", Secret(VALUE.encode() + b"\xff"))
    with pytest.warns(UnreadableWarning):
        several = facade.get_many(["n"])
    error = _error(lambda: several["n"])
    assert error.__context__ is None
    assert _shown(error) == []
