"""A project in the library: `resolve`, `resolve_all`, `load`, `Settings`, and a source of pydantic-settings."""

import asyncio
import json
import os
import pickle
import subprocess
import sys
from collections.abc import Callable, Iterator
from dataclasses import dataclass, field, make_dataclass
from datetime import timedelta
from decimal import Decimal
from enum import Enum
from pathlib import Path
from traceback import TracebackException
from typing import Any, Literal
from uuid import UUID

import pydantic_settings
import pytest
from pydantic import AliasChoices, AliasPath, BaseModel, SecretStr, ValidationError, create_model
from pydantic import Field as PydanticField

import factorywager
from factorywager import Caller, Event, Secret, Settings, aio, blocking
from factorywager.errors import (
    AccessDeniedError,
    ArgumentTypeError,
    ArgumentValueError,
    CorruptError,
    NotFoundError,
)

pytestmark = pytest.mark.external

_PROJECT = """
[project]
name = "com.example.shop"
[profiles.dev]
inherits = ["default"]
[secrets.DATABASE_URL]
[secrets.PORT]
type = { int = { min = 1, max = 65535 } }
secret = false
default = "8000"
[secrets.DEBUG]
type = "bool"
required = false
[secrets.HOSTS]
type = { list = { of = "host" } }
required = false
[secrets.ADMIN]
deliver = "get"
required = false
[secrets.INNER]
deliver = "never"
required = false
[secrets.KEY]
as = { file = "key.pem" }
required = false
[secrets.MADE]
generate = { kind = "hex", length = 8 }
required = false
"""
_URL = "postgresql://made:up@db/shop"


@pytest.fixture
def project(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[Path]:
    """A project, whose store is the vault of the test."""
    (tmp_path / "shop/src").mkdir(parents=True)
    (tmp_path / "shop/factorywager.toml").write_text(_PROJECT)
    monkeypatch.chdir(tmp_path / "shop/src")
    monkeypatch.setenv("FACTORYWAGER_STORE", "vault")
    before = dict(os.environ)
    with blocking.Secrets("vault") as vault:
        vault.set("com.example.shop", "database-url", _URL)
        vault.set("com.example.shop/dev", "database-url", "of dev")
    yield tmp_path / "shop"
    os.environ.clear()
    os.environ.update(before)


Call = Callable[..., Any]


@pytest.fixture(params=["blocking", "asyncio"])
def call(request: pytest.FixtureRequest) -> Call:
    """Calls a function of one of the two facades by its name."""

    def calling(name: str, *args: object, **named: object) -> Any:
        if request.param == "blocking":
            return getattr(blocking, name)(*args, **named)
        return asyncio.run(getattr(aio, name)(*args, **named))

    return calling


def test_resolve_returns_one_value_and_resolve_all_returns_a_mapping(
    project: Path, call: Call, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("ADMIN", "made up")
    assert call("resolve", "DATABASE_URL") == _URL
    assert call("resolve", "DATABASE_URL", profile="dev") == "of dev"
    assert call("resolve", "ADMIN") == "made up"
    assert call("resolve_all") == {"DATABASE_URL": _URL, "PORT": "8000"}
    assert call("resolve_all", ["ADMIN", "PORT"], directory=project) == {"ADMIN": "made up", "PORT": "8000"}


def test_resolve_uses_factorywager_profile_unless_a_profile_is_passed(
    project: Path, call: Call, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("FACTORYWAGER_PROFILE", "dev")
    assert call("resolve", "DATABASE_URL") == "of dev"
    assert call("resolve", "DATABASE_URL", profile=["default"]) == _URL
    with pytest.raises(ArgumentValueError, match="unknown profile 'dve'"):
        call("resolve", "DATABASE_URL", profile="dve")


def test_resolve_reads_from_the_secrets_object_that_is_passed(project: Path, call: Call) -> None:
    secrets = blocking.Secrets("memory")
    secrets.set("com.example.shop", "database-url", "of memory")
    assert call("resolve", "DATABASE_URL", secrets=secrets) == "of memory"
    assert secrets.get("com.example.shop", "database-url") == "of memory"
    secrets.delete("com.example.shop", "database-url")


def test_resolve_enforces_a_profile_s_required_reason_and_passes_it_to_observers(
    project: Path, call: Call, monkeypatch: pytest.MonkeyPatch
) -> None:
    path = project / "factorywager.toml"
    path.write_text(path.read_text().replace("[profiles.dev]", '[profiles.dev]\nreason = "required"'))
    heard: list[Event] = []
    silent = blocking.Secrets("vault", observers=[heard.append])
    with pytest.raises(ArgumentValueError, match="a reason is required"):
        call("resolve", "DATABASE_URL", profile="dev", secrets=silent)
    assert heard == []
    saying = blocking.Secrets("vault", observers=[heard.append], caller=Caller(reason="ticket 7"))
    assert call("resolve", "DATABASE_URL", profile="dev", secrets=saying) == "of dev"
    assert {event.caller.reason for event in heard} == {"ticket 7"}
    monkeypatch.setenv("FACTORYWAGER_REASON", "deploy")
    assert call("resolve", "DATABASE_URL", profile="dev") == "of dev"


def test_resolve_generates_a_value_only_with_mint(project: Path, call: Call) -> None:
    with pytest.raises(NotFoundError):
        call("resolve", "MADE")
    made = call("resolve", "MADE", mint=True)
    assert call("resolve", "MADE") == made


def test_resolve_reports_unknown_denied_and_mistyped_requests(project: Path, call: Call, tmp_path: Path) -> None:
    with pytest.raises(ArgumentValueError) as unknown:
        call("resolve", "PROT")
    assert "did you mean PORT?" in str(unknown.value.hint)
    with pytest.raises(AccessDeniedError, match="only used to build other values"):
        call("resolve", "INNER")
    with pytest.raises(NotFoundError, match="DEBUG"):
        call("resolve", "DEBUG")
    with pytest.raises(ArgumentTypeError, match="unexpected keyword argument 'profil'"):
        call("resolve", "PORT", profil="dev")
    with pytest.raises(ArgumentTypeError, match="iterable of strings"):
        call("resolve_all", "PORT")
    with pytest.raises(NotFoundError):
        call("resolve", "PORT", directory=tmp_path)


# --- load() ---------------------------------------------------------------------------------


def test_load_sets_only_unset_variables_and_returns_whether_it_set_any(project: Path, call: Call) -> None:
    os.environ["PORT"] = "9"
    assert call("load") is True
    assert (os.environ["DATABASE_URL"], os.environ["PORT"]) == (_URL, "9")
    assert "ADMIN" not in os.environ
    assert call("load") is False, "all of it is there"
    assert call("load", override=True, profile="dev") is True
    assert (os.environ["DATABASE_URL"], os.environ["PORT"]) == ("of dev", "9"), "the environment is in the chain"


def test_load_replaces_the_callers_value_only_with_override(project: Path, call: Call) -> None:
    os.environ["DATABASE_URL"] = "of the shell"
    call("load")
    assert os.environ["DATABASE_URL"] == "of the shell"
    call("load", override=True)
    assert os.environ["DATABASE_URL"] == _URL


def test_load_resolves_an_fw_reference_that_is_already_in_os_environ(project: Path, call: Call) -> None:
    """Flask, editors and Pipenv set what a .env file has, and a program cannot use a reference."""
    os.environ["DATABASE_URL"] = "fw://com.example.shop/database-url"
    assert call("load") is True
    assert os.environ["DATABASE_URL"] == _URL


def test_load_returns_false_without_a_project_like_load_dotenv(tmp_path: Path, call: Call) -> None:
    from dotenv import load_dotenv

    assert call("load", tmp_path) is load_dotenv(tmp_path / ".env") is False


def test_load_sets_no_variable_if_a_required_secret_is_missing(project: Path, call: Call) -> None:
    with blocking.Secrets("vault") as vault:
        vault.delete("com.example.shop", "database-url")
    with pytest.raises(
        NotFoundError, match=r"DATABASE_URL is missing: not found in the vault \(com\.example\.shop/database-url\)"
    ):
        call("load")
    assert "PORT" not in os.environ
    os.environ["DATABASE_URL"] = "of the caller"
    assert call("load") is True
    assert (os.environ["DATABASE_URL"], os.environ["PORT"]) == ("of the caller", "8000")


@pytest.mark.skipif(sys.platform != "linux", reason="a file in memory is Linux's")
@pytest.mark.parametrize("has_memfd", [True, False], ids=["usual", "conda-forge"])
def test_load_sets_a_file_secret_s_variable_to_a_path_that_child_processes_can_read(
    project: Path, call: Call, has_memfd: bool, monkeypatch: pytest.MonkeyPatch
) -> None:
    if not has_memfd:
        monkeypatch.delattr(os, "memfd_create", raising=False)
    with blocking.Secrets("vault") as vault:
        vault.set("com.example.shop", "key", "-----made up-----")
    assert call("load")
    assert Path(os.environ["KEY"]).read_text() == "-----made up-----"
    shown = subprocess.run(["cat", os.environ["KEY"]], capture_output=True, check=True, timeout=60)
    assert shown.stdout == b"-----made up-----"


# --- settings -------------------------------------------------------------------------------


@dataclass
class Typed(Settings):
    database_url: Secret
    port: int
    url: str = field(metadata={"variable": "DATABASE_URL"})
    debug: bool | None = None
    hosts: list[str] = field(default_factory=lambda: ["none"])


class Model(Settings, BaseModel):
    database_url: SecretStr
    port: int
    url: str = PydanticField(alias="DATABASE_URL")
    debug: bool | None = None
    hosts: list[str] = ["none"]


@pytest.mark.parametrize("kind", [Typed, Model])
def test_a_settings_class_loads_typed_values_sync_and_async(
    project: Path, kind: Any, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("HOSTS", "a.example, b.example")
    for config in (kind.load(), asyncio.run(kind.aload())):
        assert (config.port, config.url, config.debug, config.hosts) == (8000, _URL, None, ["a.example", "b.example"])
        secret = config.database_url
        assert (secret.reveal() if isinstance(secret, Secret) else secret.get_secret_value()) == _URL
    monkeypatch.setenv("DEBUG", "off")
    assert kind.load(profile="dev").debug is False
    assert kind.load(profile="dev").url == "of dev"


class Color(Enum):
    RED = "red"


_OF_ANY_TYPE = """
[project]
name = "com.example.shop"
[defaults]
secret = false
[secrets]
COLOR = { type = { enum = ["red", "green"] }, default = "red" }
RATE = { type = "float", default = "0.10" }
ID = { type = "uuid", default = "12345678-1234-5678-1234-567812345678" }
PORTS = { type = { list = { of = "int" } }, default = "80,443" }
PATIENCE = { type = "duration", default = "90s" }
"""


@dataclass
class OfAnyType(Settings):
    color: Color
    rate: Decimal
    id: UUID
    ports: tuple[int, ...]
    patience: timedelta


class ModelOfAnyType(Settings, BaseModel):
    color: Color
    rate: Decimal
    id: UUID
    ports: tuple[int, ...]
    patience: timedelta


@pytest.mark.parametrize("kind", [OfAnyType, ModelOfAnyType])
def test_settings_load_converts_enum_decimal_tuple_uuid_and_timedelta_fields(project: Path, kind: Any) -> None:
    (project / "factorywager.toml").write_text(_OF_ANY_TYPE)
    config = kind.load()
    assert (config.color, config.rate, config.ports) == (Color.RED, Decimal("0.10"), (80, 443))
    assert (config.id, config.patience) == (UUID("12345678123456781234567812345678"), timedelta(seconds=90))


def test_settings_load_rejects_a_value_outside_a_field_s_enum_or_literal_choices(project: Path) -> None:
    (project / "factorywager.toml").write_text(_OF_ANY_TYPE.replace('default = "red"', 'default = "green"'))
    for annotation, says in (
        (Color, "cannot be converted to Color"),
        (Literal["red"], "not one of the field's Literal choices"),
    ):
        kind = make_dataclass("Config", [("color", annotation)], bases=(Settings,))
        with pytest.raises(CorruptError, match=says):
            kind.load()


@dataclass
class Undeclared(Settings):
    prot: int


@dataclass
class Demanding(Settings):
    debug: bool


@dataclass
class Unfitting(Settings):
    database_url: int


class Refusing(Settings, BaseModel):
    database_url: int


@dataclass
class Odd(Settings):
    port: dict[str, str]


class Neither(Settings):
    port: int


@pytest.mark.parametrize(
    ("kind", "error", "says"),
    [
        (Undeclared, ArgumentValueError, "PROT is not declared"),
        (Demanding, NotFoundError, "no value for DEBUG: required by Demanding, but optional in the manifest"),
        (Unfitting, CorruptError, "the value of DATABASE_URL does not match the field's type: it must be an integer"),
        (Refusing, CorruptError, "database_url (int_parsing)"),
        (Odd, ArgumentTypeError, "PORT is declared as int, but the field's type is dict"),
        (Neither, ArgumentTypeError, "Expected a dataclass or a pydantic model"),
    ],
)
def test_invalid_settings_fail_without_showing_a_value(
    project: Path, kind: type[Settings], error: type[Exception], says: str
) -> None:
    with pytest.raises(error) as caught:
        kind.load()
    assert says in str(caught.value)
    assert "made:up" not in str(caught.value)
    assert caught.value.__context__ is None or "made:up" not in str(caught.value.__context__)


def test_project_source_fills_and_validates_pydantic_settings_fields(
    project: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    class Config(pydantic_settings.BaseSettings):
        database_url: SecretStr
        port: int
        hosts: list[str]
        elsewhere: str
        url: str = PydanticField(validation_alias=AliasChoices("NO_SUCH", "database_url"))

        @classmethod
        def settings_customise_sources(cls, settings_cls: Any, init_settings: Any, **others: Any) -> tuple[Any, ...]:
            return init_settings, factorywager.ProjectSource(settings_cls, profile="dev"), others["env_settings"]

    with blocking.Secrets("vault") as vault:
        vault.set("com.example.shop", "hosts", "a.example,b.example")
    monkeypatch.setenv("ELSEWHERE", "of the environment")
    config = Config(port=9)
    assert config.database_url.get_secret_value() == "of dev"
    assert (config.port, config.hosts, config.elsewhere) == (9, ["a.example", "b.example"], "of the environment")
    assert config.url == "of dev"
    monkeypatch.setenv("PORT", "hunter2")
    with pytest.raises(CorruptError, match="PORT in the environment must be an integer"):
        Config()


@pytest.mark.filterwarnings("ignore:.*looks like a JSON document")
def test_pydantics_errors_quote_no_secret(project: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """They show all that was found when one field is wrong or missing."""

    class Config(pydantic_settings.BaseSettings):
        model_config = pydantic_settings.SettingsConfigDict(env_nested_delimiter="__")
        key: SecretStr
        keys: list[str]
        login: _Login
        document: dict[str, Any]
        port: int

        @classmethod
        def settings_customise_sources(cls, settings_cls: Any, init_settings: Any, **others: Any) -> tuple[Any, ...]:
            return init_settings, factorywager.ProjectSource(settings_cls)

    (project / "factorywager.toml").write_text(
        '[project]\nname = "com.example.quoted"\n[secrets.KEY]\n[secrets.KEYS]\ntype = "list"\n'
        "[secrets.LOGIN__PASSWORD]\n[secrets.DOCUMENT]\n"
    )
    with blocking.Secrets("vault") as vault:
        vault.set_many("com.example.quoted", dict.fromkeys(("key", "keys", "login--password"), "hunter2"))
        vault.set("com.example.quoted", "document", '{"a": "hunter2"}')
    for given in ({}, {"port": "none"}, {"port": 1, "login": 5}):
        with pytest.raises(ValidationError) as caught:
            Config(**given)
        theirs = caught.tb.tb_next  # without this function's own variables
        shown = TracebackException(caught.type, caught.value, theirs, capture_locals=True)
        assert "hunter2" not in "".join(shown.format())
    document = Config(port=1).document
    assert (json.dumps(document), pickle.loads(pickle.dumps(document))) == ('{"a": "hunter2"}', {"a": "hunter2"})


_KEYS = AliasPath("KEYS", 1)
_OTHER_OR_KEYS = AliasChoices("OTHER", AliasPath("KEYS", 0))
_COMPARED: dict[str, tuple[dict[str, Any], dict[str, Any], dict[str, str]]] = {
    "a part of a value": ({}, {"key": (str, PydanticField(validation_alias=_KEYS))}, {"KEYS": '["a", "b"]'}),
    "a part, if the other is not there": (
        {},
        {"key": (str, PydanticField(validation_alias=_OTHER_OR_KEYS))},
        {"KEYS": '["a", "b"]'},
    ),
    "the second of two names": (
        {},
        {"key": (str, PydanticField(validation_alias=AliasChoices("FIRST", "SECOND")))},
        {"SECOND": "b"},
    ),
    "small letters": ({"env_prefix": "app_"}, {"token": (str, ...)}, {"app_token": "a"}),
    "other letters": ({}, {"apiToken": (str, ...)}, {"ApiToken": "a"}),
    "letters that count": (
        {"case_sensitive": True},
        {"Token": (str, ...), "token": (str, ...)},
        {"Token": "a", "token": "b"},
    ),
    "letters that count within": (
        {"case_sensitive": True, "env_nested_delimiter": "__"},
        {"db": (dict[str, str], ...)},
        {"db__User": "a", "db__user": "b"},
    ),
    "nothing": (
        {"env_parse_none_str": "null"},
        {"port": (int | None, 1), "name": (str, ...)},
        {"PORT": "null", "NAME": "a"},
    ),
    "no list": ({"env_parse_none_str": "null"}, {"hosts": (list[str] | None, [])}, {"HOSTS": "null"}),
    "nothing within": (
        {"env_parse_none_str": "null", "env_nested_delimiter": "__"},
        {"db": (dict[str, str | None], ...)},
        {"DB__USER": "null", "DB__HOST": "a"},
    ),
    "an empty text": ({"env_ignore_empty": True}, {"port": (int, 1)}, {"PORT": ""}),
}


@pytest.mark.parametrize("case", _COMPARED)
def test_project_source_fills_a_class_as_pydantic_s_env_source_does(
    project: Path, monkeypatch: pytest.MonkeyPatch, case: str
) -> None:
    config, fields, values = _COMPARED[case]

    class Config(pydantic_settings.BaseSettings):
        model_config = pydantic_settings.SettingsConfigDict(**config)

        @classmethod
        def settings_customise_sources(cls, settings_cls: Any, **others: Any) -> tuple[Any, ...]:
            return (others["env_settings"] if compared else factorywager.ProjectSource(settings_cls),)

    made = create_model("Made", __base__=Config, **fields)
    (project / "factorywager.toml").write_text(
        '[project]\nname = "com.example.compared"\n'
        + "".join(f'[secrets.{name}]\nname = "entry-{at}"\n' for at, name in enumerate(values))
    )
    with blocking.Secrets("vault") as vault:
        vault.set_many("com.example.compared", {f"entry-{at}": value for at, value in enumerate(values.values())})
    compared = False
    found = made()
    for name, value in values.items():
        monkeypatch.setenv(name, value)
    compared = True
    assert found.model_dump() == made().model_dump()


def test_project_source_prefers_the_exact_case_name_if_case_sensitive_is_set(project: Path) -> None:
    class Config(pydantic_settings.BaseSettings):
        model_config = pydantic_settings.SettingsConfigDict(case_sensitive=True)
        database_url: Secret
        port: int

        @classmethod
        def settings_customise_sources(cls, settings_cls: Any, **others: Any) -> tuple[Any, ...]:
            return (factorywager.ProjectSource(settings_cls),)

    assert (Config().database_url.reveal(), Config().port) == (_URL, 8000)
    with (project / "factorywager.toml").open("a") as file:
        file.write('[secrets.port]\ndefault = "9"\nsecret = false\n')
    assert Config().port == 9


class _Login(BaseModel):
    user: str = "app"
    password: SecretStr


class _Database(BaseModel):
    login: _Login
    hosts: list[str] = []
    options: dict[str, Any] = {}


@pytest.mark.parametrize("source", ["environment", "project"])
@pytest.mark.filterwarnings("ignore:.*looks like a JSON document")
def test_project_source_fills_nested_pydantic_models_like_the_env_source(
    project: Path, monkeypatch: pytest.MonkeyPatch, source: str
) -> None:
    class Config(pydantic_settings.BaseSettings):
        model_config = pydantic_settings.SettingsConfigDict(env_prefix="APP_", env_nested_delimiter="__")
        db: _Database
        replica: _Database | None = None
        cache: _Login = PydanticField(alias="redis", default=_Login(password=SecretStr("none")))

        @classmethod
        def settings_customise_sources(cls, settings_cls: Any, **others: Any) -> tuple[Any, ...]:
            return (others["env_settings"] if source == "environment" else factorywager.ProjectSource(settings_cls),)

    values = {
        "APP_DB": '{"options": {"tls": true}, "login": {"user": "other"}}',
        "APP_DB__LOGIN__PASSWORD": "made-up-1",
        "APP_DB__HOSTS": '["a.example","b.example"]',
        "APP_REPLICA__LOGIN__PASSWORD": "made-up-2",
        "REDIS__PASSWORD": "made-up-3",
    }
    if source == "environment":
        for name, value in values.items():
            monkeypatch.setenv(name, value)
    else:
        kinds = {"APP_DB": "json", "APP_DB__HOSTS": "list"}
        with (project / "factorywager.toml").open("a") as file:
            file.writelines(f'[secrets.{name}]\ntype = "{kinds.get(name, "string")}"\n' for name in values)
        stored = {name.lower().replace("_", "-"): value for name, value in values.items()}
        with blocking.Secrets("vault") as vault:
            vault.set_many("com.example.shop", stored | {"app-db--hosts": "a.example,b.example"})
    config = Config()
    assert (config.db.login.user, config.db.login.password.get_secret_value()) == ("other", "made-up-1")
    assert (config.db.hosts, config.db.options) == (["a.example", "b.example"], {"tls": True})
    assert config.replica is not None
    assert config.replica.login.password.get_secret_value() == "made-up-2"
    assert config.cache.password.get_secret_value() == "made-up-3"


@pytest.mark.filterwarnings("ignore:.*looks like a JSON document")
@pytest.mark.parametrize(("value", "hosts"), [('["a.example","b.example"]', ["a.example", "b.example"]), ("a", None)])
@pytest.mark.parametrize("kind", [list[str], list[str] | None], ids=["list", "optional"])
def test_project_source_parses_a_json_list_without_a_declared_type(
    project: Path, value: str, hosts: list[str] | None, kind: Any
) -> None:
    class Config(pydantic_settings.BaseSettings):
        more_hosts: kind

        @classmethod
        def settings_customise_sources(cls, settings_cls: Any, **others: Any) -> tuple[Any, ...]:
            return (factorywager.ProjectSource(settings_cls),)

    with (project / "factorywager.toml").open("a") as file:
        file.write("[secrets.MORE_HOSTS]\n")
    with blocking.Secrets("vault") as vault:
        vault.set("com.example.shop", "more-hosts", value)
    if hosts is None:
        with pytest.raises(ValidationError, match="more_hosts"):
            Config()
    else:
        assert Config().more_hosts == hosts


def test_the_library_imports_no_pydantic(project: Path) -> None:
    code = "import sys, factorywager as f; f.load(); f.Settings; print({'pydantic', 'asyncio'} & {*sys.modules})"
    done = subprocess.run([sys.executable, "-c", code], capture_output=True, text=True, timeout=60)
    assert (done.stdout, done.stderr) == ("set()\n", "")
