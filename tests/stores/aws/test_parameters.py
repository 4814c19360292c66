"""Entries in the Parameter Store, against moto."""

import warnings
from collections.abc import Iterator

import pytest
from hypothesis import given
from hypothesis import strategies as st

from factorywager.blocking import Secrets
from factorywager.errors import ArgumentValueError, BestPracticeWarning, StoreError, TooLongError
from factorywager.model import Ref
from factorywager.stores.aws import parameter_names as parameters
from factorywager.stores.aws.parameters import ParameterStore
from factorywager.testing import StoreConformance
from harness.mocks.aws import Moto

pytestmark = pytest.mark.external

SERVICE = "com.example/ssm"


@pytest.fixture
def store(server: Moto, monkeypatch: pytest.MonkeyPatch) -> Iterator[ParameterStore]:
    for name, value in server.environment.items():
        if name.startswith("AWS_"):
            monkeypatch.setenv(name, value)
    store = ParameterStore()
    yield store
    store.close()


@pytest.mark.long  # moto takes its time for each request
class TestParameters(StoreConformance):
    """The fixture ``store`` is the one above."""


@pytest.mark.long
@given(st.text(min_size=1, max_size=20), st.text(min_size=1, max_size=20))
def test_parameter_name_encoding_round_trips(service: str, name: str) -> None:
    if Ref.possible(service, name):
        assert parameters.decode_ref(parameters.encode_parameter_name(Ref(service, name))) == (service, name)


@pytest.mark.parametrize(
    ("ref", "parameter"),
    [
        (Ref("com.example/app", "db-url"), "/com.example/app/db-url"),
        (Ref("/", "db"), "db"),
        (Ref("aws/app", "a b"), "/-_61_ws/app/a-_20_b"),
        (Ref("/", "SSM"), "-_53_SM"),
    ],
)
def test_encode_parameter_name_escapes_only_invalid_characters_and_reserved_prefixes(ref: Ref, parameter: str) -> None:
    assert parameters.encode_parameter_name(ref) == parameter


@pytest.mark.long
def test_parameters_interoperate_with_the_aws_sdk(store: ParameterStore, server: Moto) -> None:
    aws = server.client("ssm")
    with Secrets(store, interactive=False, timeout=60) as secrets:
        secrets.set(SERVICE, "token", "made-up ü")
        found = aws.get_parameter(Name=f"/{SERVICE}/token", WithDecryption=True)["Parameter"]
        assert (found["Value"], found["Type"]) == ("made-up ü", "SecureString")
        aws.put_parameter(Name=f"/{SERVICE}/token", Value="two", Type="SecureString", Overwrite=True)
        assert secrets.get(SERVICE, "token") == "two"
        assert [(each.number, each.current) for each in secrets.versions(SERVICE, "token")] == [(1, False), (2, True)]
        secrets.restore(SERVICE, "token", number=1)
        assert secrets.get(SERVICE, "token") == "made-up ü"
        many = {f"name{number:02d}": str(number) for number in range(23)}  # more than two pages, and two batches
        secrets.set_many("com.example/pages", many)
        assert secrets.get_many("com.example/pages") == secrets.get_many("com.example/pages", [*many, "none"]) == many


def test_set_rejects_values_and_names_that_aws_would_reject() -> None:
    with Secrets(ParameterStore(), interactive=False, timeout=60) as secrets:
        with pytest.raises(TooLongError, match="4,096"):
            secrets.set(SERVICE, "long", "ü" * 2049)
        with pytest.raises(ArgumentValueError, match="too many slashes"):
            secrets.set("a/" * 15 + "b", "deep", "x")
        with pytest.raises(ArgumentValueError, match="another parameter"):
            secrets.set(SERVICE, "template", "Hello {{ name }}")
        assert secrets.get("a/" * 15 + "b", "deep") is None


def test_write_keeps_kms_key_tier_description_and_pattern(store: ParameterStore, server: Moto) -> None:
    aws = server.client("ssm")
    kept = {"KeyId": "alias/team", "Tier": "Advanced", "Description": "of the team", "AllowedPattern": "made-.*"}
    aws.put_parameter(Name=f"/{SERVICE}/kept", Value="made-up", Type="SecureString", **kept)
    with Secrets(store, interactive=False, timeout=60) as secrets:
        secrets.set(SERVICE, "kept", "made-new")
        secrets.restore(SERVICE, "kept", number=1)
    wanted = [{"Key": "Name", "Values": [f"/{SERVICE}/kept"]}]
    found = aws.describe_parameters(ParameterFilters=wanted)["Parameters"][0]
    assert {name: found[name] for name in kept} == kept
    assert found["Version"] == 3


def test_parameter_name_limit_allows_for_the_arn_prefix() -> None:
    assert parameters.is_valid_name("/" + "x" * 966)
    assert not parameters.is_valid_name("/" + "x" * 967)


def test_set_raises_and_keeps_the_old_value_if_aws_rejects_the_overwrite(
    store: ParameterStore, monkeypatch: pytest.MonkeyPatch
) -> None:
    """The request loses its `Overwrite` flag, so that the mock answers ParameterAlreadyExists."""
    put = store._put
    monkeypatch.setattr(store, "_put", lambda ref, value, _, terms: put(ref, value, False, terms))
    with Secrets(store, service="com.example.overwrite", interactive=False, timeout=60) as secrets:
        secrets.set("token", "made-up-old")
        with pytest.raises(StoreError):
            secrets.set("token", "made-up-new")
        assert secrets.get("token") == "made-up-old"


def test_service_name_with_a_leading_slash_works_where_warnings_are_errors(store: ParameterStore) -> None:
    with Secrets(store, service="/shop/strict", timeout=60) as secrets, warnings.catch_warnings(record=True):
        warnings.filterwarnings("error", ".*is stored at", BestPracticeWarning)
        assert secrets.get("DB_PASSWORD") is None


def test_service_name_with_a_leading_slash_warns_and_suggests_the_name_without_it(store: ParameterStore) -> None:
    expected = "for /shop/prod, use the service shop/prod"
    with Secrets(store, service="/shop/prod", timeout=60) as secrets:
        with pytest.warns(BestPracticeWarning, match=expected):
            assert secrets.list("/shop/prod") == []
        with pytest.warns(BestPracticeWarning, match=expected):
            assert secrets.get("DB_PASSWORD") is None
        with pytest.warns(BestPracticeWarning, match=expected):
            secrets.set("DB_PASSWORD", "made-up")
        with pytest.warns(BestPracticeWarning, match=expected):
            assert secrets.delete("DB_PASSWORD")
