"""`scan --unknown` finds text that looks like a secret and is in no store."""

import random
import string
from collections.abc import Callable
from pathlib import Path

import pytest

from factorywager.addons.scan.scan import ScanReport
from factorywager.detection.tokens import TOKENS
from factorywager.formats.classification import find_suspicion
from factorywager.matching import detector
from factorywager.matching.detector import ASSIGNMENT_KIND
from harness.planted.credentials import drawn

Search = Callable[..., ScanReport]


def _kinds(report: ScanReport) -> list[tuple[int | None, str]]:
    return [(each.line, each.kind) for each in report.findings]


@pytest.mark.long
def test_known_token_formats_are_reported_with_their_type(search: Search, tmp_path: Path) -> None:
    shapes = ["ghp_" + "aB3d" * 9, "AKIA" + "ABCD2345EFGH67IJ", "sk_live_" + "a1B2c3D4" * 3, "npm_" + "x9Y8" * 9]
    (tmp_path / "f").write_text("".join(f"token {shape}\n" for shape in shapes))
    assert _kinds(search(tmp_path, unknown=True)) == [
        (1, "GitHub personal access token"),
        (2, "AWS access key id"),
        (3, "Stripe secret key"),
        (4, "npm token"),
    ]
    assert search(tmp_path).findings == []  # only when asked for


def test_password_in_the_url_of_a_unix_socket_is_found(search: Search, tmp_path: Path) -> None:
    (tmp_path / "f").write_text("postgresql://app:m4deUp7Qx2Lr9@/shop?host=/run/postgresql\n")
    assert _kinds(search(tmp_path, unknown=True)) == [(1, "URL with a password")]


def test_longest_token_fits_into_the_overlap_between_chunks() -> None:
    assert max(map(detector._max_length, TOKENS)) * 2 <= detector.SecretDetector.reach


@pytest.mark.long
def test_every_token_pattern_is_compatible_with_the_engine(search: Search, tmp_path: Path) -> None:
    from factorywager.matching.detector import _to_engine_pattern

    for token in TOKENS:
        assert "(?" not in _to_engine_pattern(token).replace("(?:", "")
    url = "postgres://someone:s3cretpw@db.internal/x"
    jwt = f"eyJ{'hbGci' * 20}.eyJ{'zdWIi' * 1500}.{'c2ln' * 20}"
    (tmp_path / "f").write_text(f"{url}\n{jwt}\n-----BEGIN RSA PRIVATE KEY-----\n")
    assert _kinds(search(tmp_path, unknown=True)) == [
        (1, "URL with a password"),
        (2, "JSON Web Token"),
        (3, "private key"),
    ]


@pytest.mark.long
@pytest.mark.parametrize(
    ("line", "found"),
    [
        ("api_key = 'k3J9x2Lm8QpR4tVw'", True),
        ('"password": "Tr0ub4dor&3xyz"', True),
        ("DB_PASSWORD=x9Kd83jJs02k", True),
        ("export SESSION_SECRET=9f86d081884c7d659a2f", True),
        ("password = get_password()", False),
        ("password = 'your-password-here'", False),
        ("token_url = 'https://example.com/oauth/token'", False),
        ("PASSWORD=$OTHER_VARIABLE1", False),
        ("key = 'primary_key_column'", False),
        ("secret: '${{ secrets.GITHUB_TOKEN }}'", False),
        ("token = 'aaaaaaaaaaaa1'", False),
        ("DB_PASSWORD=UN0IV2yPnly7A6wY%CFHQ9a", True),
        ("password = 'prefix-%s-17-suffix'", False),
        ("REVISION=82bced052bfb2b94efdd9c9b104aae7232def2ce", False),
        ("DB_PASSWORD: arn:aws:secretsmanager:eu-west-1:123456789012:secret:prod/db-Kq9vT2", False),
        ("DB_PASSWORD: keyvault:acme/db/0b1c2d3e111122223333444455556666", False),
    ],
)
def test_random_value_assigned_to_a_secret_like_name_is_reported(
    line: str, found: bool, search: Search, tmp_path: Path
) -> None:
    (tmp_path / "f").write_text(f"first\n{line}\n")
    assert _kinds(search(tmp_path, unknown=True)) == ([(2, ASSIGNMENT_KIND)] if found else [])


@pytest.mark.long
@pytest.mark.parametrize("url", ["https://user:s3cretpw@sub.example.com:8080/p", "http://user:pass@host/repo"])
def test_example_urls_with_passwords_are_not_reported(url: str, search: Search, tmp_path: Path) -> None:
    (tmp_path / "f").write_text(f"see {url} for more\n")
    assert _kinds(search(tmp_path, unknown=True)) == []


@pytest.mark.long
def test_stored_secret_is_not_also_reported_as_unknown(
    keep: Callable[..., None], search: Search, tmp_path: Path
) -> None:
    value = "ghp_" + "aB3d" * 9
    keep(entry=value)
    (tmp_path / "f").write_text(f"api_token = '{value}'\n")
    assert _kinds(search(tmp_path, unknown=True)) == [(1, "plain")]


def test_token_pattern_in_binary_data_is_not_reported(search: Search, tmp_path: Path) -> None:
    (tmp_path / "f").write_bytes(b"\0\1\2 ghp_" + b"aB3d" * 9)
    assert search(tmp_path, unknown=True).findings == []


@pytest.mark.long
def test_secret_at_a_chunk_boundary_is_matched_whole(search: Search, tmp_path: Path) -> None:
    chance = random.Random(1)
    value = "".join(chance.choices(string.ascii_letters + string.digits, k=390))
    line = f'api_token = "{value}"\n'
    lines = 4_300_000 // len(line)
    for at in range(0, 400, 100):
        (tmp_path / str(at)).write_text("\n" * at + line * lines)
    found = search(tmp_path, unknown=True).findings
    assert len({each.fingerprint for each in found}) == 1
    assert sum(1 + each.more for each in found) == 4 * lines


# The Azure layouts are those of github.com/microsoft/security-utilities: unused fields are filled with "A".
_RECENT = [
    ("Azure DevOps token", r"[A-Za-z0-9]{52}JQQJ99BLACAAAAAAAAAAAAAAAZDO[A-Za-z0-9]{4}"),
    ("Azure DevOps token", r"[A-Za-z0-9]{52}JQQJ99CAACAAAAA[A-Za-z0-9]{5}AAASAZDO[A-Za-z0-9]{4}"),
    ("Azure key", r"[A-Za-z0-9]{52}JQQJ9DBLAAAAAAAAAAAAAAAAAZEG[A-Za-z0-9]{4}"),
    ("Age secret key", r"AGE-SECRET-KEY-PQ-1[QPZRY9X8GF2TVDW0S3JN54KHCE6MUA7L]{58}"),
    ("Datadog access token", r"ddpat_[A-Za-z0-9]{22}_[A-Za-z0-9]{46}"),
    ("Datadog application key", r"ddapp_[A-Za-z0-9]{34}"),
    ("GitLab runner token", r"glrtr-[A-Za-z0-9]{27}\.01\.[a-z0-9]{9}"),
    ("HubSpot token", r"pat-ap1-[0-9a-f]{8}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{12}"),
    ("Netlify token", r"nfb_[A-Za-z0-9]{36}"),
    ("OpenAI key", r"sk-None-[A-Za-z0-9]{20}T3BlbkFJ[A-Za-z0-9]{20}"),
    ("Sentry application token", r"sntryi_[a-f0-9]{64}"),
    ("Stripe organization key", r"sk_org_live_[A-Za-z0-9]{60}"),
    ("Supabase token", r"sbp_v0_[a-f0-9]{40}"),
]


@pytest.mark.long
def test_token_formats_issued_since_2024_are_detected(search: Search, tmp_path: Path) -> None:
    chance = random.Random(47)
    values = [drawn(shape, chance) for _, shape in _RECENT]
    (tmp_path / "f").write_text("".join(f"use {value} here\n" for value in values))
    assert _kinds(search(tmp_path, unknown=True)) == [(line, kind) for line, (kind, _) in enumerate(_RECENT, 1)]
    assert all(find_suspicion("X", value) for value in values)
