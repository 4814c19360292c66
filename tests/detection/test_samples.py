"""Only a value that everybody knows is a default password, and only a real token of an issuer counts as issued."""

import pytest

from factorywager.detection.samples import has_issued_token, is_default_password

RANDOM = "u8Kq2Zr7Lx9Vb3Nc6Kd1Wm5Tg4Hs0Jp2Ye7A"
JWT = f"eyJhbGciOiJIUzI1NiIsInR5cCI6IkpXVCJ9.eyJyb2xlIjoiYW5vbiIsImlzcyI6InNob3AifQ.{RANDOM}k3Jd8sL"


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        (f"ghp_{RANDOM}", True),
        (f"{JWT} ghp_{RANDOM}", True),
        (f"ghp_{'x' * 36}", False),
        (f"ghp_{RANDOM[:29]}EXAMPLE", False),
        (JWT, False),
        (f"postgres://app:{RANDOM}@db.internal/shop", False),
        (RANDOM, False),
    ],
)
def test_has_issued_token_accepts_real_provider_tokens_but_not_placeholders_or_jwts(text: str, expected: bool) -> None:
    assert has_issued_token(text) == expected


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        ("minioadmin", True),
        ("SuperSecret123", True),
        ("postgres://app:postgres@db:5432/shop", True),
        ("redis://:redis@127.0.0.1", True),
        (f"admin{RANDOM}", False),
        (f"{RANDOM}password", False),
        ("password8675309", False),
        (f"postgres://postgres:{RANDOM}@localhost/shop", False),
        ("postgres://app:postgres@db.example.com/shop", False),
        ("postgres://app:postgres@10.1.2.3/shop", False),
        (f"postgres://app:postgres@db/shop?token={RANDOM}", False),
    ],
)
def test_is_default_password_matches_a_well_known_password_alone_or_in_a_local_url(text: str, expected: bool) -> None:
    assert is_default_password(text) == expected
