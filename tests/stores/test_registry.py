"""Providers of installed packages that cannot be used, and options that stores declare."""

import sys
from collections.abc import Callable
from pathlib import Path

import pytest

from factorywager.addons.diagnostics import doctor
from factorywager.blocking import Secrets
from factorywager.errors import ArgumentTypeError, ArgumentValueError, LockedError, UnavailableError
from factorywager.flow import Flow
from factorywager.flow.blocking import run
from factorywager.model import Ref, Secret
from factorywager.model.settings import Settings
from factorywager.operations import Operations
from factorywager.stores.choice import FixedChoice, as_choice
from factorywager.stores.credential_manager.store import PERSIST
from factorywager.stores.keychain.store import UNRESTRICTED
from factorywager.stores.memory import MemoryStore
from factorywager.stores.provider import BUILT_IN_NAMES, is_supported
from factorywager.stores.registry import PROVIDERS, open_store
from factorywager.stores.store import Option, Options, Terms

REF = Ref("com.example.tool", "token")

_MODULE = """
from factorywager.errors import LockedError
from factorywager.stores.memory import MemoryStore

class Provider:
    name = scheme = "{name}"
    summary = "for tests"
    platforms = ()

    def open(self, settings):
        return MemoryStore()
{more}
"""

Install = Callable[..., None]


@pytest.fixture
def install(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Install:
    """Installs a package that declares a provider: its metadata and its module, as an installer leaves them."""
    monkeypatch.syspath_prepend(str(tmp_path))
    modules: list[str] = []

    def make(
        name: str, more: str = "", package: str = "acme-stores", text: str = _MODULE, own: str | None = None
    ) -> None:
        module = f"provider_{len(modules)}_of_{tmp_path.name.replace('-', '_')}"
        modules.append(module)
        (tmp_path / f"{module}.py").write_text(text.format(name=own or name, more=more))
        info = tmp_path / f"{package.replace('-', '_')}-1.0.dist-info"
        info.mkdir(exist_ok=True)
        (info / "METADATA").write_text(f"Metadata-Version: 2.1\nName: {package}\nVersion: 1.0\n")
        with (info / "entry_points.txt").open("a") as points:
            points.write(f"[factorywager.stores]\n{name} = {module}:Provider\n")

    yield make  # type: ignore[misc]
    for module in modules:
        sys.modules.pop(module, None)


def _refused(name: str) -> UnavailableError:
    with pytest.raises(UnavailableError) as caught:
        Secrets(name)
    assert repr(name) in caught.value.message
    return caught.value


def test_a_valid_plugin_provides_a_store(install: Install) -> None:
    install("acme")
    assert PROVIDERS.names() == (*BUILT_IN_NAMES, "acme")
    secrets = Secrets("acme")
    secrets.set(*REF, "made-up")
    assert secrets.get(*REF) == "made-up"


@pytest.mark.parametrize(
    ("text", "words"),
    [
        ("import no_such_module\n", ("ModuleNotFoundError", "no_such_module")),
        ("raise ValueError('hunter2')\n", ("ValueError",)),
        ("Other = 1\n", ("AttributeError",)),
        ("Provider = 1\n", ("TypeError",)),
        ("class Provider:\n    def __init__(self):\n        raise OSError('hunter2')\n", ("OSError",)),
        (
            "class Provider:\n    name = 'acme'\n    summary = ''\n",
            ("missing required attributes: scheme, platforms, open",),
        ),
    ],
)
def test_a_load_error_names_the_plugin_and_its_package(install: Install, text: str, words: tuple[str, ...]) -> None:
    install("acme", text=text)
    error = _refused("acme")
    assert all(word in error.message for word in words)
    assert "acme-stores" in (error.hint or "")
    assert "hunter2" not in f"{error} {error.hint}"


def test_a_plugin_with_a_mismatched_name_is_rejected(install: Install) -> None:
    install("acme", own="emca")
    assert "differs from its entry point's name" in _refused("acme").message


def test_store_name_provided_by_two_plugin_packages_is_rejected(install: Install) -> None:
    install("acme")
    install("acme", package="other-stores")
    error = _refused("acme")
    assert "acme-stores and other-stores" in error.message
    assert "uninstall one" in (error.hint or "")


def test_unexpected_plugin_error_is_reported_by_type_without_its_message(install: Install) -> None:
    install("broken", "\n    def open(self, settings):\n        raise RuntimeError('hunter2')\n")
    install("locked", "\n    def open(self, settings):\n        raise LockedError('the token is locked')\n")
    error = _refused("broken")
    assert "RuntimeError" in error.message
    assert "hunter2" not in str(error)
    with pytest.raises(LockedError, match="the token is locked"):
        Secrets("locked")


def test_plugin_cannot_override_a_built_in_store_and_doctor_reports_it(install: Install) -> None:
    for name in BUILT_IN_NAMES:
        install(name, "raise SystemExit\n")
    assert PROVIDERS.names() == BUILT_IN_NAMES
    with Secrets("memory", interactive=False) as secrets:
        secrets.set(*REF, "made-up")
        report = run(doctor.examine(secrets.operations, Settings.current(store="memory")))
    notes = [finding for finding in report.sections["providers"] if finding.state == "note"]
    assert {finding.what for finding in notes} == set(BUILT_IN_NAMES)
    assert all("acme-stores" in finding.detail for finding in notes)


def test_doctor_reports_a_provider_that_cannot_be_loaded(install: Install) -> None:
    install("acme", text="import no_such_module\n")
    install("fine")
    install("shut", "\n    def open(self, settings):\n        raise RuntimeError('hunter2')\n")
    with Secrets("memory", interactive=False) as secrets:
        report = run(doctor.examine(secrets.operations))
    found = {finding.what: finding for finding in report.sections["providers"]}
    assert found["acme"].state == "problem"
    assert "no_such_module" in found["acme"].detail
    assert (found["fine"].state, found["fine"].detail) == ("ok", "for tests (acme-stores)")
    assert found["memory"].detail.endswith("(built in)")
    (shut,) = report.sections["shut"]
    assert shut.state == "problem"
    assert "RuntimeError" in shut.detail


def test_unknown_store_error_lists_built_in_and_plugin_stores_and_suggests_a_match(install: Install) -> None:
    install("acme")
    with pytest.raises(ArgumentValueError, match="unknown store 'volt'") as caught:
        Secrets("volt")
    assert "memory, acme" in (caught.value.hint or "")
    for name, meant in {"Vault": "vault", "gnome-keyring": "secret-service", "acmee": "acme"}.items():
        with pytest.raises(ArgumentValueError) as caught:
            Secrets(name)
        assert (caught.value.hint or "").startswith(f"did you mean `{meant}`? Available stores: ")


def test_with_factory_overrides_how_a_built_in_store_is_opened() -> None:
    store = MemoryStore()
    registry = PROVIDERS.with_factory("vault", lambda settings: store)
    chosen = run(open_store(Settings.current(store="vault"), registry).choose(Operations(store).terms()))
    assert chosen is store
    assert registry.names() == PROVIDERS.names()


@pytest.mark.parametrize("platform", ["linux", "darwin", "win32", "freebsd14"])
def test_each_platform_supports_the_expected_built_in_stores(platform: str, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(sys, "platform", platform)
    here = [provider.name for provider in PROVIDERS.built_in() if is_supported(provider)]
    own = {"linux": ["secret-service"], "darwin": ["keychain"], "win32": ["credential-manager"]}.get(platform, [])
    remote = ["openbao", "aws", "ssm", "gcp", "azure", "onepassword", "conjur", "k8s", "doppler", "infisical", "team"]
    assert here == [*own, "vault", *remote, "forwarded", "memory"]


# --- choices ------------------------------------------------------------------------------------------


def test_as_choice_wraps_a_store_in_a_fixed_choice() -> None:
    store = MemoryStore()
    choice = as_choice(store)
    assert isinstance(choice, FixedChoice)
    assert choice.chosen is store
    assert run(choice.choose(Operations(choice).terms())) is store
    assert as_choice(choice) is choice
    with Secrets(choice) as first, Secrets(choice) as second:
        first.set(*REF, "made-up")
        assert second.get(*REF) == "made-up"


# --- options ------------------------------------------------------------------------------------------


def _level(value: object) -> int:
    if not isinstance(value, int):
        raise ArgumentTypeError("level is not a number")
    if value > 9:
        raise ArgumentValueError("level is above 9")
    return value


class _Levelled(MemoryStore):
    level = Option("level", 1, _level)
    options = (level,)

    def __init__(self) -> None:
        super().__init__()
        self.seen: list[int] = []

    def set(self, ref: Ref, value: Secret, terms: Terms, options: Options) -> Flow[None]:
        self.seen.append(self.level.of(options))
        return super().set(ref, value, terms, options)


def test_store_receives_its_declared_option_or_the_default_on_set() -> None:
    store = _Levelled()
    operations = Operations(store)
    run(operations.set(REF, Secret("a")))
    run(operations.set(REF, Secret("b"), Options(specific={"level": 7})))
    Secrets(store).set(*REF, "c", persist="local", allow_unrestricted_access=True)  # Bun's are not this store's
    assert store.seen == [1, 7, 1]


@pytest.mark.parametrize(
    ("specific", "kind", "words"),
    [
        ({"level": "high"}, ArgumentTypeError, "level is not a number"),
        ({"level": 10}, ArgumentValueError, "level is above 9"),
        ({"colour": 1}, ArgumentValueError, "unknown option 'colour'"),
    ],
)
def test_set_rejects_an_invalid_store_specific_option_before_writing(
    specific: dict[str, object], kind: type[Exception], words: str
) -> None:
    store = _Levelled()
    for write in (
        lambda operations: operations.set(REF, Secret("a"), Options(specific=specific)),
        lambda operations: operations.set_many(REF.service, {REF.name: Secret("a")}, Options(specific=specific)),
    ):
        with pytest.raises(kind, match=words):
            run(write(Operations(store)))
    assert store.seen == []
    assert run(Operations(store).get(REF)) is None


def test_persist_and_unrestricted_options_return_the_given_value_or_their_default() -> None:
    assert PERSIST.of(Options()) == "enterprise"
    assert UNRESTRICTED.of(Options()) is False
    given = Options(specific={"persist": "local", "unrestricted": True})
    assert PERSIST.of(given) == "local"
    assert UNRESTRICTED.of(given) is True
    with pytest.raises(ArgumentValueError, match="persist"):
        PERSIST.of(Options(specific={"persist": "roaming"}))
