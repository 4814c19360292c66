"""Which spellings of a value are masked, as docs/reference/scanning.md lists them."""

import codecs
from base64 import b64encode, encodebytes, urlsafe_b64encode
from urllib.parse import quote

import pytest

from factorywager.matching.masked_forms import list_masked_forms
from factorywager.matching.masker import Masker, PurePythonFinder

_MASK = b"[masked:KEY]"
_VALUE = b"Zo~?k>made/up+4711"
_LONG = bytes(range(0x80, 0x100)) * 2
_PEM = b"-----BEGIN PRIVATE KEY-----\nfirst0line\n  eight678  \nseven67\n-----END PRIVATE KEY-----\n"


def _masker(value: bytes) -> Masker:
    return Masker(list_masked_forms({"KEY": value}), PurePythonFinder)


@pytest.mark.parametrize(
    ("value", "text", "masked"),
    [
        (b" k3y\n", b"k3y 6b3379", b"k3y 6b3379"),
        (b"k3y4", b"k3y4 xk3y4 6b337934", _MASK + b" xk3y4 " + _MASK),
        (b"k3y4567", b"k3y4567 xk3y4567", _MASK + b" xk3y4567"),
        (b"k3y45678", b"xk3y45678x", b"x" + _MASK + b"x"),
        (b"k3y\r\n456", b"k3y\r\n456 k3y\n456", _MASK + b" " + _MASK),
        (b"k3y\n456", b"k3y\r\n456 k3y\n456", _MASK + b" " + _MASK),
        (b"k3y\n456", b"xk3y\r\n456", b"xk3y\r\n456"),
        # The same minimum applies to an encoding that may be inside a word.
        (b"k3y45", b"xazN5NDUx", b"xazN5NDUx"),
        (b"k3y456", b"xazN5NDU2x", b"x" + _MASK + b"x"),
        (b"k3y4/", b"xk3y4%2Fx", b"xk3y4%2Fx"),
        (b"k3y45/", b"xk3y45%2Fx", b"x" + _MASK + b"x"),
    ],
)
def test_a_short_value_is_masked_only_as_a_word(value: bytes, text: bytes, masked: bytes) -> None:
    assert _masker(value).mask_text(text) == masked


@pytest.mark.parametrize(
    ("line", "is_masked"),
    [(b"first0line", True), (b"eight678", True), (b"seven67", False), (b"-----END PRIVATE KEY-----", False)],
)
def test_each_line_is_masked_unless_it_is_short_or_a_pem_marker(line: bytes, is_masked: bool) -> None:
    assert _masker(_PEM).mask_text(b"<%b>" % line) == b"<%b>" % (_MASK if is_masked else line)


def test_a_line_of_a_key_is_masked_even_if_it_is_escaped() -> None:
    key = encodebytes(b"\x30\x82" + _LONG[:100])
    line = key.splitlines()[1]
    assert _masker(key).mask_text(b"%b %b" % (line, quote(line).encode())) == b"%b %b" % (_MASK, _MASK)


def test_a_token_is_masked_wherever_a_terminal_wraps_it() -> None:
    value = b"up-made4711-token"
    masker = _masker(value)
    for at in range(1, len(value)):
        assert masker.mask_text(value[:at] + b"\n" + value[at:]) == _MASK, at


def test_mask_label_uses_the_first_name_if_two_secrets_have_the_same_value() -> None:
    forms = list_masked_forms({"B": b"made-up-1", "A": b"made-up-1"})
    assert Masker(forms, PurePythonFinder).mask_text(b"made-up-1") == b"[masked:B]"


_SPELLINGS = {
    "hex": (_VALUE, _VALUE.hex().encode()),
    "uppercase hex": (_VALUE, _VALUE.hex().upper().encode()),
    "hex with colons": (_VALUE, _VALUE.hex(":").encode()),
    "C array": (_VALUE, b", 0x".join(b"%02x" % byte for byte in _VALUE)),
    "non-ASCII JSON": ("made-ö€😀-up".encode(), rb"made-\u00f6\u20ac\ud83d\ude00-up"),
    "non-ASCII percent": ("made-ö€😀-up".encode(), quote("made-ö€😀-up").encode()),
    "non-ASCII HTML": ("made-ö€😀-up".encode(), b"made-&#246;&euro;&#x1f600;-up"),
    "decimal": (_VALUE, b", ".join(b"%d" % byte for byte in _VALUE)),
    "three-digit decimals": (b"deupvalues", b",".join(b"%d" % byte for byte in b"deupvalues")),
    "octal": (_VALUE, b"\\".join(b"%03o" % byte for byte in _VALUE)),
    "base64": (_VALUE, b64encode(_VALUE)),
    "base64url": (_VALUE, urlsafe_b64encode(_VALUE)),
    "base64 lines": (_LONG[:120], encodebytes(_LONG[:120]).strip().replace(b"\n", b"\r\n    ")),
    "percent": (b"a/b?made-up", b"a%2Fb%3Fmade-up"),
    "partly percent": (b"/?a/made-up", b"/%3Fa/made-up"),
    "JSON": (b"<&>'<made>", rb"\u003c\u0026\u003e\u0027\u003cmade\u003e"),
    "latin-1": ("schön-made-up".encode(), "schön-made-up".encode("latin-1")),
    "a color in a short token": (b"made4711", b"made\x1b[1m4711"),
}


@pytest.mark.parametrize(("value", "written"), _SPELLINGS.values(), ids=_SPELLINGS)
def test_masker_emits_no_byte_of_an_encoded_secret_that_arrives_byte_by_byte(value: bytes, written: bytes) -> None:
    """With only the forms that match, so that no other form holds the bytes back for them."""
    forms = [
        form
        for form in list_masked_forms({"KEY": value})
        if Masker([form], PurePythonFinder).mask_text(written).startswith(_MASK)
    ]
    masker = Masker(forms, PurePythonFinder)
    for at in range(len(written) - 1):
        assert masker.feed(written[at : at + 1]) == [], at
    assert b"".join([*masker.feed(written[-1:]), *masker.feed(b"!")]).replace(b"\x1b[1m", b"") == _MASK + b"!"


@pytest.mark.parametrize(
    "public",
    [b"", b"redis://", b"redis://app:", b"ghp_", b"eyJhbGciOiJIUzI1NiJ9.", b"-----BEGIN PRIVATE KEY-----\n"],
)
def test_pause_flushes_a_secrets_public_prefix_and_at_most_three_more_bytes(public: bytes) -> None:
    masker = _masker(public + b"q7Zw-4711@x")
    assert b"".join([*masker.feed(public + b"q7Z"), *masker.pause()]) == public + b"q7Z"
    assert [*masker.feed(b"w"), *masker.pause()] == []
    assert b"".join(masker.end()) == _MASK


def test_pause_does_not_flush_the_first_four_hex_digits_of_a_hex_encoded_secret() -> None:
    masker = _masker(_VALUE)
    assert [*masker.feed(_VALUE[:2].hex().encode()), *masker.pause()] == []


@pytest.mark.parametrize("codec", ["utf-16-le", "utf-16-be"])
@pytest.mark.parametrize("stored", ["\n", "\r\n"])
@pytest.mark.parametrize("printed", ["\n", "\r\n"])
def test_utf_16_is_masked_with_either_newline(codec: str, stored: str, printed: str) -> None:
    masked = _masker(f"made{stored}up-1\n".encode()).mask_text(f"made{printed}up-1".encode(codec))
    assert masked == _MASK


@pytest.mark.posix("a mock of the code page of Windows' console")
def test_masker_masks_a_value_in_the_consoles_code_page(request: pytest.FixtureRequest) -> None:
    find_codec = {"oem": codecs.lookup("cp437")}.get
    codecs.register(find_codec)
    request.addfinalizer(lambda: codecs.unregister(find_codec))
    value = "Grüße-für-2027Kq7x"
    assert _masker(value.encode()).mask_text(value.encode("cp437")) == _MASK


_KEY_LINES = encodebytes(b"\x30" + bytes(range(200))).splitlines()
_KEY = b"\n".join([b"-----BEGIN PRIVATE KEY-----", *_KEY_LINES, b"-----END PRIVATE KEY-----\n"])
_ESCAPED_KEY = _KEY.replace(b"\n", rb"\n")


@pytest.mark.parametrize(
    "value",
    [
        _KEY,
        _ESCAPED_KEY,
        b'"%b"' % _ESCAPED_KEY,
        _KEY.replace(b"\n", rb"\r\n"),
        _KEY.replace(b"\n", rb"\\n"),
        b64encode(_ESCAPED_KEY),
        b'{"private_key": "%b"}' % _KEY.replace(b"\n", rb"\\n"),
    ],
    ids=["lines", "escaped", "quoted", "windows", "escaped twice", "base64", "json"],
)
def test_a_key_on_one_line_is_masked_with_its_newlines_restored(value: bytes) -> None:
    masker = _masker(value)
    for printed in (_KEY, b"".join(_KEY_LINES), _KEY_LINES[1]):
        assert _KEY_LINES[1] not in masker.mask_text(printed)


def test_a_line_of_an_openvpn_key_on_one_line_is_masked() -> None:
    value = _ESCAPED_KEY.replace(b"PRIVATE KEY", b"OpenVPN tls-crypt-v2 client key")
    assert _masker(value).mask_text(_KEY_LINES[1]) == _MASK


def test_an_escaped_newline_outside_a_key_is_not_restored() -> None:
    assert _masker(rb"ordinary\nsentence").mask_text(b"an ordinary sentence") == b"an ordinary sentence"
