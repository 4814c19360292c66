"""How many example credentials `scan --unknown` finds in common contexts, and how few false positives it has."""

import base64
import json
import os
import random
import subprocess
import sysconfig
from collections.abc import Callable, Iterable
from functools import partial
from pathlib import Path
from unittest.mock import patch

import pytest

from factorywager.detection.assignments import parse_assignment
from factorywager.detection.tokens import GENERIC_TOKENS, TOKENS
from factorywager.matching.detector import SecretDetector
from harness.growth import check_linear_time
from harness.parts import require
from harness.planted import credentials, logins, places
from harness.planted.credentials import Credential
from harness.planted.harmless import harmless

pytestmark = pytest.mark.external

SEED = 20_261_221
_MOST_MISSED = 0.03  # of ten letters, some read like a word

Found = Callable[[str], bool]


@pytest.fixture(scope="module")
def found() -> Found:
    """Whether anything is found in a text."""
    detector = SecretDetector()

    def any_in(text: str) -> bool:
        data = f"first\n{text}\nlast\n".encode()
        return bool(detector.search(data, 0, len(data)))

    return any_in


def _nearly_all(plants: Iterable[tuple[str, str]], found: Found) -> None:
    every = list(plants)
    missed = [what for what, text in every if not found(text)]
    assert len(missed) <= len(every) * _MOST_MISSED, f"seed {SEED}: {len(missed)} of {len(every)}: {missed[:40]}"


@pytest.mark.parametrize("times", [pytest.param(20, marks=pytest.mark.long), 1])
@pytest.mark.parametrize("make", [credentials.shaped, credentials.bare, credentials.passwords])
def test_credential_is_detected_by_its_variable_name_in_every_syntax(
    make: Callable[[random.Random], list[Credential]], times: int, found: Found
) -> None:
    chance = random.Random(SEED)
    made = [one for _ in range(times if make is credentials.shaped else 30 * times) for one in make(chance)]
    _nearly_all(
        (
            (f"{one.kind} in {place}", places.written(template, one))
            for place, template in places.NAMED.items()
            for one in chance.sample(made, times)
        ),
        found,
    )


@pytest.mark.parametrize("times", [pytest.param(10, marks=pytest.mark.long), 1])
def test_token_with_a_known_format_is_detected_without_a_variable_name(times: int, found: Found) -> None:
    chance = random.Random(SEED)
    _nearly_all(
        (
            (f"{one.kind} in {place}", places.written(places.ALONE[place], one))
            for _ in range(times)
            for one in credentials.shaped(chance)
            for place in chance.sample(list(places.ALONE), 4)
        ),
        found,
    )


@pytest.mark.parametrize("times", [pytest.param(10, marks=pytest.mark.long), 2])
def test_password_in_a_login_is_detected_without_a_variable_name(times: int, found: Found) -> None:
    chance = random.Random(SEED)
    made = [one for _ in range(30 * times) for one in credentials.passwords(chance)]
    _nearly_all(
        (
            (
                f"{one.kind} in {place}",
                places.written(template, one, user=chance.choice(logins.USERS), host=chance.choice(logins.HOSTS)),
            )
            for place, template in logins.LOGINS.items()
            for one in chance.sample(made, times)
        ),
        found,
    )


def test_every_known_token_format_is_detected(found: Found) -> None:
    chance = random.Random(SEED)
    kinds = [token for token in TOKENS if token not in GENERIC_TOKENS]
    _nearly_all(((token.name, f"it is {credentials.drawn(token.pattern, chance)} here") for token in kinds), found)


def test_harmless_look_alikes_are_not_reported(found: Found) -> None:
    lines = list(harmless(random.Random(SEED)))
    wrong = [line for line in lines if found(line)]
    assert len(lines) > 500
    assert wrong == [], f"seed {SEED}"


def test_credential_is_detected_in_a_kubernetes_secret_that_has_non_ascii_values(found: Found) -> None:
    assert found("kind: Secret\nstringData:\n  city: Düsseldorf\n  one: Vx8Rm2Kq9TzL4Nw7\n")


def test_credential_in_a_kubernetes_secret_is_detected_under_any_key_name(found: Found) -> None:
    def manifest(kind: str, value: str) -> str:
        return f"apiVersion: v1\ndata:\n  SHOP: {base64.b64encode(value.encode()).decode()}\nkind: {kind}\n"

    for value in ("ghp_" + "aB3d" * 9, "postgres://app:k3Hs9dfJq2Lx@db/shop", "k3Hs9-dfJq2Lx0"):
        assert found(manifest("Secret", value))
        assert not found(manifest("ConfigMap", "k3Hs9-dfJq2Lx0"))
    for value in ("admin", "db1.acme.internal", "debug"):
        assert not found(manifest("Secret", value))


@pytest.mark.parametrize("algorithm", ["rsa", "ed25519"])
def test_private_key_is_detected_without_its_pem_header(algorithm: str, found: Found, tmp_path: Path) -> None:
    require("openssl")
    key = tmp_path / "key"
    subprocess.run(["openssl", "genpkey", "-algorithm", algorithm, "-out", str(key)], check=True, capture_output=True)
    public = subprocess.run(["openssl", "pkey", "-in", str(key), "-pubout"], check=True, capture_output=True).stdout
    for pem, is_private in ((key.read_bytes(), True), (public, False)):
        bare = "".join(line for line in pem.decode().splitlines() if "-----" not in line)
        for text in (pem.decode(), bare, base64.b64encode(pem).decode()):
            assert found(text) is is_private


@pytest.mark.long
def test_detector_has_at_most_5_false_positives_in_pythons_standard_library() -> None:
    detector = SecretDetector()
    top = Path(sysconfig.get_path("stdlib"))
    wrong, size = [], 0
    for directory, below, names in os.walk(top):
        below[:] = [
            name for name in below if name not in ("test", "tests", "site-packages", "__pycache__", "idle_test")
        ]
        for name in names:
            if not name.endswith((".py", ".txt", ".cfg", ".toml", ".json")):
                continue
            data = Path(directory, name).read_bytes()
            size += len(data)
            wrong += [
                (name, hit.kind, data[: hit.begin].count(b"\n") + 1) for hit in detector.search(data, 0, len(data))
            ]
    assert size > 5_000_000
    assert len(wrong) <= 5, wrong


@pytest.mark.long
@pytest.mark.parametrize(
    "piece",
    ["password=a1b2c3d4,", "token='", 'f("token","', "SECRET ", "password=", '"a_token":"', "token.secret-key_", "a_"],
)
def test_look_alikes_take_linear_time(piece: str) -> None:
    search = SecretDetector().search
    check_linear_time(
        lambda count: partial(search, piece.encode() * count, 0, len(piece) * count), 200_000 // len(piece)
    )


@pytest.mark.long
def test_detector_parses_each_assignment_line_once_and_takes_linear_time() -> None:
    chance = random.Random(SEED)
    lines = [f"NAME_{at}_TOKEN={chance.randbytes(16).hex()}\n" for at in range(20_000)]
    detector = SecretDetector()

    def search(count: int) -> None:
        data = "".join(lines[:count]).encode()
        assert len(detector.search(data, 0, len(data))) >= count * 0.99

    check_linear_time(lambda count: partial(search, count), len(lines))
    with patch("factorywager.matching.detector.parse_assignment", wraps=parse_assignment) as parse:
        search(200)
    assert parse.call_count == 200


def test_password_assignment_is_detected_at_any_offset_in_a_file(found: Callable[[str], bool]) -> None:
    for at in range(0, 3000, 97):
        assert found("x" * at + "\n" + "key: 1\n" * 40 + "db_password: hunter2horse\n")


def test_detector_checks_each_nul_terminated_string_of_a_binary_separately(found: Callable[[str], bool]) -> None:
    assert not found("fmt<linux::passwd>\0_ZN4core3ptr8metadata18from_raw_parts_mut17ha34e9c3119c2acdE\0write")
    assert found("PATH=/bin\0DB_PASSWORD=k3Hs9-dfJq2Lx0\0LANG=C\0")


def test_detector_reports_no_secret_in_the_json_output_of_fw_scan(found: Callable[[str], bool]) -> None:
    document = {"fingerprint_key": "0a1b2c3d4e5f6a7b", "found": [{"id": "9f86d081884c7d65", "fingerprint": "1b2c3d4e"}]}
    assert not found(json.dumps(document, indent=2))
    assert not found(json.dumps(document))


def test_dnssec_private_key_header_is_detected_only_if_an_algorithm_line_follows(found: Found) -> None:
    assert not found("out += 'Private-key-format: v1.3\\n';\nout += 'Algorithm: ' + name;")
    for newline in ("\n", "\r\n", "\\n", "\n    "):
        assert found(f"Private-key-format: v1.3{newline}Algorithm: 13 (ECDSAP256SHA256)")
