"""A mask hides every private number of a key that openssl converts, and leaves its public key alone."""

from __future__ import annotations

import json
import re
import subprocess
from base64 import b64encode
from functools import cache

import pytest
from hypothesis import given
from hypothesis import strategies as st

from factorywager.matching.key_numbers import list_private_numbers
from factorywager.matching.masked_forms import list_masked_forms
from factorywager.matching.masker import Masker, PurePythonFinder

_ALGORITHMS = {
    "rsa": "RSA -pkeyopt rsa_keygen_bits:2048",
    "three-primes": "RSA -pkeyopt rsa_keygen_bits:2048 -pkeyopt rsa_keygen_primes:3",
    "elliptic": "EC -pkeyopt ec_paramgen_curve:P-256",
}
_STRUCTURES = {"pkcs8": "pkey", "traditional": "pkey -traditional"}
_STORED = {
    "lines": lambda key: key,
    "escaped": lambda key: key.replace(b"\n", rb"\n"),
    "spaced": lambda key: key.replace(b"\n", b" "),
    "body": lambda key: b"".join(key.splitlines()[1:-1]),
    "json": lambda key: json.dumps({"type": "service_account", "private_key": key.decode()}).encode(),
    "base64": b64encode,
}
_NUMBER = re.compile(rb"(?m)^(?:priv|privateExponent|prime\d|exponent\d|coefficient\d?): *\n((?: +[0-9a-f:]+\n)+)")


def _run_openssl(words: str, key: bytes = b"") -> bytes:
    return subprocess.run(["openssl", *words.split()], input=key, capture_output=True, check=True).stdout


@cache
def _generate_key(algorithm: str, structure: str) -> bytes:
    return _run_openssl(_STRUCTURES[structure], _run_openssl(f"genpkey -algorithm {_ALGORITHMS[algorithm]}"))


@cache
def _list_outputs(key: bytes) -> list[bytes]:
    texts = [_run_openssl(words, key) for words in _STRUCTURES.values()]
    texts += [_STORED[form](text) for text in texts for form in ("body", "json")]
    return [*texts, _run_openssl("pkey -outform DER", key), _run_openssl("pkcs8 -topk8 -nocrypt -outform DER", key)]


@cache
def _list_private_pieces(key: bytes) -> list[bytes]:
    """Every six bytes of the numbers that openssl shows, as they are and in base64."""
    shown = _NUMBER.findall(_run_openssl("pkey -text -noout", key))
    numbers = [bytes.fromhex(digits.replace(b":", b"").decode()) for digits in shown]
    assert numbers
    pieces = [number[offset : offset + 6] for number in numbers for offset in range(len(number) - 5)]
    return [*pieces, *map(b64encode, pieces)]


def _mask_stream(value: bytes, output: bytes) -> bytes:
    masker = Masker(list_masked_forms({"KEY": value}), PurePythonFinder)
    written = []
    for offset in range(0, len(output), 500):
        written += [*masker.feed(output[offset : offset + 500]), *masker.pause()]
    return b"".join([*written, *masker.end()])


@pytest.mark.external
@pytest.mark.parametrize("structure", _STRUCTURES)
@pytest.mark.parametrize(
    ("algorithm", "stored"), [*(("rsa", form) for form in _STORED), ("three-primes", "lines"), ("elliptic", "lines")]
)
def test_no_private_number_of_a_converted_key_is_shown(algorithm: str, stored: str, structure: str) -> None:
    key = _generate_key(algorithm, structure)
    masked = _mask_stream(_STORED[stored](key), b"\n".join(_list_outputs(key)))
    assert [piece for piece in _list_private_pieces(key) if piece in masked] == []


@pytest.mark.external
@pytest.mark.parametrize("algorithm", ["rsa", "elliptic"])
def test_the_numbers_that_openssl_lists_are_masked(algorithm: str) -> None:
    key = _generate_key(algorithm, "pkcs8")
    masked = _mask_stream(key, _run_openssl("pkey -text -noout", key))
    assert _NUMBER.findall(masked) == []


@pytest.mark.external
def test_the_public_key_is_not_masked() -> None:
    key = _generate_key("rsa", "pkcs8")
    public = _run_openssl("pkey -pubout -text_pub", key) + b"done.\n"
    assert _mask_stream(key, public) == public


@given(st.sampled_from([b"", b"\x30\x7f\x02\x01\x01\x04", b"\x30\x7f\x02\x01\x00\x30\x00\x04"]), st.binary())
def test_malformed_data_gives_no_number_that_could_occur_by_chance(start: bytes, rest: bytes) -> None:
    assert all(len(number) >= 16 for number in list_private_numbers(start + rest))
