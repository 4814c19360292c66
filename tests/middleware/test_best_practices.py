"""Advice on values that look like configuration, and none on credentials that resemble it."""

import json

import pytest

from factorywager.middleware.best_practices import list_violations
from factorywager.model import Ref, Secret


def _advice(service: str, value: str) -> list[str]:
    return list(list_violations(Ref(service, "name"), Secret(value)))


@pytest.mark.parametrize("service", ["api", "app", "test", "mytool", "my-tool", "用户"])
def test_one_word_service_name_gets_advice_to_use_a_reverse_domain(service: str) -> None:
    (sentence,) = _advice(service, "v")
    assert service in sentence
    assert "com.example.tool" in sentence


@pytest.mark.parametrize("service", ["com.factorywager.cli", "example.tool"])
def test_reverse_domain_service_name_gets_no_advice(service: str) -> None:
    assert _advice(service, "v") == []


@pytest.mark.parametrize(
    ("kind", "value"),
    [
        ("JSON", '{"debug": true, "level": 3}'),
        ("JSON", json.dumps({"servers": [{"host": "a"}, {"host": "b"}]}, indent=2)),
        ("JSON", '[{"a": 1}, {"b": 2}]'),
        ("TOML", 'title = "x"\n[server]\nport = 1\n'),
        ("TOML", "[section]\nkey = value\nother = 1\n"),
        ("YAML", "debug: true\nservers:\n  - a\n  - b\n"),
        ("KiB", "Once upon a time there was a program. " * 300),
    ],
)
def test_value_that_looks_like_configuration_gets_advice(kind: str, value: str) -> None:
    (sentence,) = _advice("com.example", value)
    assert kind in sentence
    assert value not in sentence


@pytest.mark.parametrize(
    "value",
    [
        "s3cret-token",
        "eyJhbGciOiJIUzI1NiJ9.eyJzdWIiOiIxIn0.c2lnbmF0dXJl",
        "correct horse battery staple",
        "postgresql://user:pa%20ss@localhost:5432/db?sslmode=require",
        "-----BEGIN PRIVATE KEY-----\nMIIEvQ\n-----END PRIVATE KEY-----\n",
        '{"type": "service_account", "private_key": "-----BEGIN PRIVATE KEY-----\\n"}',
        '{"auths": {"registry.example": {"auth": "dXNlcg=="}}}',
        '{"Version": 1, "AccessKeyId": "AKIAMADEUP", "SecretAccessKey": "made-up"}',  # aws configure export-credentials
        "{not json}",
        "[]",
        "{}",
        "key=value",
        "a: b",
        "A" * 10_000,
        "用户: 密码",
        " ",
    ],
)
def test_credentials_get_no_configuration_advice(value: str) -> None:
    assert _advice("com.example", value) == []


def test_configuration_advice_examines_only_the_beginning_of_a_long_value() -> None:
    """So that a value of many megabytes does not hold up an event loop for seconds."""
    (sentence,) = _advice("com.example", "name: value\n" * 20_000 + "the end, which is no line of YAML\n")
    assert "YAML" in sentence
