"""The placeholder of a secret without a rule fits its declaration."""

from typing import Any
from urllib.parse import urlsplit

import pytest
from cryptography.fernet import Fernet

from factorywager.addons.broker.placeholders.inert import make_inert_placeholder
from factorywager.project.kinds.registry import KINDS, parse_type
from factorywager.project.manifest.compiled import Declaration

_WITH_OPTIONS = [
    {"enum": ["a", "b"]},
    {"string": {"length": 6, "characters": "digits"}},
    {"string": {"min_length": 100, "characters": "letters"}},
    {"int": {"min": 5}},
    {"url": {"schemes": ["mysql"], "require": ["port", "query"], "forbid_password": True}},
    {"bytes": {"encoding": "hex", "length": 8}},
    {"json": {"require": ["private_key"]}},
    {"jwt": {"alg": "RS256"}},
    {"pem": {"kind": "certificate"}},
    {"token": "stripe"},
    {"list": {"of": "url"}},
]


@pytest.mark.parametrize("declared", [*sorted(KINDS.keys() - {"enum"}), *_WITH_OPTIONS], ids=str)
def test_every_type_accepts_its_placeholder(declared: Any) -> None:
    text = make_inert_placeholder(Declaration("VALUE", {"type": declared}))
    assert text
    parse_type(declared).convert(text)


@pytest.mark.parametrize(
    ("name", "sample", "scheme"),
    [
        ("DATABASE_URL", "", "postgresql"),
        ("DATABASE_URL", "mysql://root:root@localhost/shop", "mysql"),
        ("REDIS_URL", "", "redis"),
        ("SENTRY_DSN", "", "https"),
    ],
)
def test_a_url_without_a_type_is_one_that_leads_nowhere(name: str, sample: str, scheme: str) -> None:
    url = urlsplit(make_inert_placeholder(Declaration(name, {}), sample) or "")
    assert (url.scheme, url.hostname) == (scheme, "fw-withheld.invalid")


def test_fernet_accepts_the_placeholder_for_bytes() -> None:
    Fernet(make_inert_placeholder(Declaration("KEY", {"type": "bytes"})) or "")


def test_a_pattern_needs_an_example() -> None:
    assert make_inert_placeholder(Declaration("KEY", {"pattern": "k-[0-9]+"})) is None
    assert make_inert_placeholder(Declaration("KEY", {"pattern": "k-[0-9]+", "example": "k-1"})) == "k-1"
