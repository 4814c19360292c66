"""A mask hides every private number of a key that openssl converts, and leaves its public key alone."""

import json
import re
import subprocess
from base64 import b64encode, urlsafe_b64decode
from functools import cache

import pytest
from hypothesis import given
from hypothesis import strategies as st

from factorywager.matching.key_numbers import list_jwk_numbers, list_private_numbers
from factorywager.matching.masked_forms import list_masked_forms
from factorywager.matching.masker import Masker, PurePythonFinder
from harness.parts import require

_ALGORITHMS = {
    "rsa": "RSA -pkeyopt rsa_keygen_bits:2048",
    "three-primes": "RSA -pkeyopt rsa_keygen_bits:2048 -pkeyopt rsa_keygen_primes:3",
    "elliptic": "EC -pkeyopt ec_paramgen_curve:P-256",
    "edwards": "ED25519",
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
@pytest.mark.parametrize("algorithm", _ALGORITHMS)
def test_the_numbers_that_openssl_lists_are_masked(algorithm: str) -> None:
    key = _generate_key(algorithm, "pkcs8")
    masked = _mask_stream(key, _run_openssl("pkey -text -noout", key))
    assert _NUMBER.findall(masked) == []


@pytest.mark.external
def test_the_public_key_is_not_masked() -> None:
    key = _generate_key("rsa", "pkcs8")
    public = _run_openssl("pkey -pubout -text_pub", key) + b"done.\n"
    assert _mask_stream(key, public) == public


# Prints the key as a JWK, and then in PKCS #8 and each private number in the encodings that Node has.
_CONVERT = """
const key = crypto.createPrivateKey(fs.readFileSync(0));
const jwk = key.export({format: "jwk"}), der = key.export({format: "der", type: "pkcs8"});
console.log(JSON.stringify(jwk));
const names = ["d", "p", "q", "dp", "dq", "qi"].filter(name => jwk[name]);
const numbers = names.map(name => Buffer.from(jwk[name], "base64"));
for (const bytes of [der, ...numbers]) {
  for (const encoding of ["hex", "base64", "base64url"]) console.log(bytes.toString(encoding));
  console.log(JSON.stringify([...bytes]));
}
for (const bytes of numbers) console.log(BigInt("0x" + bytes.toString("hex")));
"""


@cache
def _convert_with_node(key: bytes) -> tuple[bytes, list[bytes]]:
    """What Node prints, and the middle of each private number in each of its encodings."""
    output = subprocess.run([*require("node"), "-e", _CONVERT], input=key, capture_output=True, check=True).stdout
    jwk = json.loads(output.splitlines()[0])
    middles = []
    for name in jwk.keys() & {"d", "p", "q", "dp", "dq", "qi"}:
        number = urlsafe_b64decode(jwk[name] + "==")
        texts = [jwk[name], b64encode(number).decode(), number.hex(), ",".join(map(str, number))]
        middles += [text[8:24].encode() for text in (*texts, str(int.from_bytes(number)))]
    return output, middles


@pytest.mark.external
@pytest.mark.parametrize("stored", ["lines", "escaped", "jwk"])
@pytest.mark.parametrize("algorithm", ["rsa", "elliptic", "edwards"])
def test_no_private_number_is_shown_in_any_encoding_of_node(algorithm: str, stored: str) -> None:
    key = _generate_key(algorithm, "pkcs8")
    output, middles = _convert_with_node(key)
    masked = _mask_stream(output.splitlines()[0] if stored == "jwk" else _STORED[stored](key), output)
    assert [middle for middle in middles if middle in masked] == []


@pytest.mark.external
@pytest.mark.parametrize("algorithm", ["rsa", "elliptic", "edwards"])
def test_no_private_number_of_an_openssh_key_is_shown(algorithm: str) -> None:
    from cryptography.hazmat.primitives import serialization

    key = _generate_key(algorithm, "pkcs8")
    stored = serialization.load_pem_private_key(key, None).private_bytes(
        serialization.Encoding.PEM, serialization.PrivateFormat.OpenSSH, serialization.NoEncryption()
    )
    output, middles = _convert_with_node(key)
    masked = _mask_stream(stored, output)
    assert [middle for middle in middles if middle in masked] == []


@pytest.mark.external
@pytest.mark.parametrize("algorithm", ["rsa", "elliptic", "edwards"])
def test_the_public_members_of_a_jwk_are_not_masked(algorithm: str) -> None:
    key = _generate_key(algorithm, "pkcs8")
    jwk = json.loads(_convert_with_node(key)[0].splitlines()[0])
    public = json.dumps({name: jwk[name] for name in jwk.keys() & {"kty", "n", "e", "x", "y"}}).encode() + b" done.\n"
    assert _mask_stream(key, public) == public


@pytest.mark.external
def test_a_key_on_one_line_gets_one_mask() -> None:
    key = _generate_key("rsa", "pkcs8")
    assert _mask_stream(key, _STORED["body"](key) + b" ok").count(b"[masked:KEY]") == 1


@pytest.mark.external
def test_a_number_that_every_key_begins_with_is_not_masked() -> None:
    assert _mask_stream(_generate_key("rsa", "pkcs8"), b"port 3082\n") == b"port 3082\n"


def test_a_number_whose_first_digit_is_zero_is_masked_as_an_integer() -> None:
    number = bytes(range(1, 33))
    key = b64encode(b"\x30\x25\x02\x01\x01\x04\x20" + number)
    assert _mask_stream(key, b"%#x done" % int.from_bytes(number)) == b"0x[masked:KEY] done"


def test_the_private_number_of_a_traditional_dsa_key_is_its_last() -> None:
    numbers = [bytes([byte]) * 20 for byte in range(1, 6)]
    fields = b"\x02\x01\x00" + b"".join(b"\x02\x14" + number for number in numbers)
    assert list_private_numbers(b"\x30\x71" + fields) == numbers[-1:]


def test_a_key_of_an_unknown_kind_is_masked_as_a_whole() -> None:
    key = b"\x30" + bytes(range(100, 160))
    assert _mask_stream(b64encode(key), key.hex().encode() + b" ok") == b"[masked:KEY] ok"


@given(st.text("ab-_=", max_size=40))
def test_a_malformed_jwk_gives_no_number_that_could_occur_by_chance(member: str) -> None:
    assert all(len(number) >= 16 for number in list_jwk_numbers(json.dumps({"d": member}).encode()))


_OPENSSH = b"openssh-key-v1\0" + b"\0\0\0\4none" * 2 + bytes(7) + b"\1"
_OPENSSH_RSA = _OPENSSH + bytes(4) + b"\0\0\1\0" + bytes(8) + b"\0\0\0\7ssh-rsa" + bytes(20)


@given(
    st.sampled_from([b"", _OPENSSH, _OPENSSH_RSA, b"\x30\x7f\x02\x01\x01\x04", b"\x30\x7f\x02\x01\x00\x30\x00\x04"]),
    st.binary(),
)
def test_malformed_data_gives_no_number_that_could_occur_by_chance(start: bytes, rest: bytes) -> None:
    assert all(len(number) >= 16 for number in list_private_numbers(start + rest))
