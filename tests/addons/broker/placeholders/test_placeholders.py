"""A placeholder has the format of the real token, and contains nothing of the value but its issuer's prefix."""

import re
from urllib.parse import parse_qs, quote

import pytest

from factorywager.addons.broker.credential import BrokerCredential
from factorywager.addons.broker.http.response_masker import ResponseMasker, build_replacements
from factorywager.addons.broker.placeholders.placeholder import make_placeholder
from factorywager.detection.tokens import GENERIC_TOKENS, TOKENS, identify_token
from factorywager.project.kinds.encoded import parse_issuer

pytestmark = pytest.mark.external

_SLACK = "xoxb-123456789012-1234567890123-MadeUpMadeUpMadeUp7Qb2aZ"


@pytest.mark.sampled
@pytest.mark.parametrize(
    "issuer", sorted({parse_issuer(token.name) for token in TOKENS if token not in GENERIC_TOKENS})
)
def test_placeholder_matches_its_issuers_token_pattern(issuer: str) -> None:
    text = make_placeholder("TOKEN", issuer=issuer)
    patterns = [token.pattern for token in TOKENS if parse_issuer(token.name) == issuer]
    assert any(re.fullmatch(pattern, text) for pattern in patterns)


def test_placeholder_keeps_only_the_token_prefix_and_is_random() -> None:
    made = {make_placeholder("SLACK_TOKEN", value=_SLACK) for _ in range(20)}
    assert len(made) == 20
    for text in made:
        token = identify_token(text)
        assert token is not None
        assert token.name == "Slack token"
        assert text.startswith("xoxb-")
        assert not any(_SLACK[at : at + 6] in text for at in range(5, len(_SLACK) - 5))


@pytest.mark.parametrize("mark", ["", "sk_test_", "ghs_12345_eyJ" + "Ab1" * 9 + "." + "eyJ" * 30 + "."])
def test_placeholder_has_the_secrets_length_so_masking_keeps_the_length(mark: str) -> None:
    value = mark + "IQoJb3/+" * 30 + "==" if not mark else mark + "Qb2a" * 30
    text = make_placeholder("SESSION", value=value)
    assert len(text) == len(value)
    restorer = ResponseMasker(build_replacements(BrokerCredential("SESSION", text, value.encode(), ())))
    assert restorer.keeps_length
    answer = f"a={quote(value, safe='')}&b={value}".encode()
    assert parse_qs(restorer.mask(answer).decode()) == {"a": [text], "b": [text]}


def test_placeholder_follows_the_format_of_the_declared_example() -> None:
    assert make_placeholder("KEY", example="sk_test_" + "0" * 24, value=_SLACK).startswith("sk_test_")
    text = make_placeholder("KEY", example="acme-live-" + "0" * 30)
    assert re.fullmatch("acme-live-0{6}[0-9a-f]{24}", text)


@pytest.mark.parametrize("value", [None, "postgres://me:made-up@db.example.test/shop", "made-up", "\udcff"])
def test_placeholder_for_an_unknown_format_has_the_fw_prefix(value: str | None) -> None:
    assert re.fullmatch("fw_db_url_[0-9a-f]{40}", make_placeholder("DB_URL", value=value))
