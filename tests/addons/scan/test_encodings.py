"""A secret is found as other programs' encoders write it, at any offset in the data."""

import base64
import json
import unicodedata
import urllib.parse

import pytest
from hypothesis import given
from hypothesis import strategies as st
from pygments import highlight
from pygments.formatters import HtmlFormatter
from pygments.lexers import get_lexer_by_name

from factorywager.addons.scan.searcher import Searcher
from factorywager.addons.scan.stored_values import StoredValue
from factorywager.matching.forms import iter_forms
from factorywager.model import Ref, Secret
from factorywager.testing.samples import ODD_TEXTS
from harness.encoders import encoded

pytestmark = pytest.mark.external

_TEXT = st.text(st.characters(exclude_characters="\0", exclude_categories=["Cs"]), min_size=6, max_size=60)


def _kinds(value: str, *texts: str | bytes) -> list[set[str]]:
    searcher = Searcher([StoredValue((Ref("com.example.scan", "entry"),), Secret(value))])
    try:
        raw = [text if isinstance(text, bytes) else text.encode() for text in texts]
        return [{hit.kind for hit in searcher.search(each)} for each in raw]
    finally:
        searcher.wipe()


@given(value=_TEXT, before=st.binary(max_size=5), behind=st.binary(max_size=5))
def test_base64_form_of_a_secret_matches_whatever_surrounds_it(value: str, before: bytes, behind: bytes) -> None:
    known = list(iter_forms(value.encode()))
    for encode in (base64.b64encode, base64.urlsafe_b64encode):
        whole = encode(before + value.encode() + behind)
        assert any(form.text in whole for form in known if form.kind.startswith("base64"))


@pytest.mark.long
@given(value=_TEXT)
def test_secret_is_found_in_the_output_of_pythons_encoders(value: str) -> None:
    texts = (
        value,
        json.dumps(value),
        json.dumps(value, ensure_ascii=False),
        json.dumps(json.dumps(value)),
        urllib.parse.quote(value),
        urllib.parse.quote(value, safe=""),
        urllib.parse.quote_plus(value),
        repr(value),
        value.encode().hex(":"),
        value.encode("utf-16-le"),
    )
    assert all(_kinds(value, *texts))


def test_ascii_escaped_secret_with_astral_characters_is_found() -> None:
    value = "\U00018cd6\U00018d09\n00\U0001bc9a0"
    assert _kinds(value, ascii(value)) == [{"shell"}]


@pytest.mark.long
def test_output_of_every_encoder_is_found_at_every_offset() -> None:
    values = [text for text in ODD_TEXTS if len(text) > 5 and "\0" not in text and text.isprintable()]
    missed = []
    forms = encoded(values)
    for at, value in enumerate(values):
        names = [
            name for name in forms if name != "java: ASCII URI" or value == unicodedata.normalize("NFC", value)
        ]  # that one writes another value
        texts = [b"x" * before + b"\n" + forms[name][at] + b"\n" for name in names for before in range(3)]
        found = _kinds(value, *texts)
        missed += [(names[number // 3], value, texts[number]) for number, kinds in enumerate(found) if not kinds]
    assert missed == []


@pytest.mark.parametrize("value", ["short1", "0aB9xZ", "hunter2horse", "k3y+/k3y+/k"])
@pytest.mark.parametrize("columns", [64, 76])
def test_wrapped_base64_of_a_short_value_is_found_at_every_offset(value: str, columns: int) -> None:
    texts = []
    for before in range(3 * columns):
        text = base64.b64encode(b"-" * before + value.encode() + b"-" * columns).decode()
        lines = [text[at : at + columns] for at in range(0, len(text), columns)]
        texts += ["\n".join(lines), "\r\n    ".join(lines), json.dumps("\n".join(lines))]
    assert all(_kinds(value, *texts))


@pytest.mark.parametrize("value", ["hunter2horse", "p@ss~w*rd!", "7f3e9a", "correct horse battery", "#$%^&*()!x"])
@pytest.mark.parametrize(
    "written",
    ["\\{:x}", "\\{:x} ", "\\{:X} ", "&#{};", "&#x{:x};", "\\u{:04x}", "\\{:03o}", "\\{}"],
    ids=["CSS", "CSS with spaces", "cssesc", "HTML", "HTML in hexadecimal", "JSON", "octal", "Lua"],
)
def test_a_value_of_which_each_character_is_escaped_is_found(value: str, written: str) -> None:
    assert all(_kinds(value, f'k: "{"".join(written.format(ord(each)) for each in value)}"'))


def test_css_escaped_secret_is_found() -> None:
    value = "p@ss~w*rd!&0f"  # "serialize an identifier" in CSSOM; then by number, as CSS Syntax 4.3.7 reads it
    assert all(_kinds(value, r"#p\@ss\~w\*rd\!\&0f", r"p\40 ss\7E w\2A rd\21 \26 0f", r"p\40 ss\~w*rd!\26 0f"))


def test_a_long_value_is_found_wherever_its_line_is_broken() -> None:
    value = "madeup" + "0aB9xZ7q" * 5
    texts = []
    for at in range(1, len(value)):
        before, behind = value[:at], value[at:]
        texts += [
            f"{before}\n{behind}",
            f"{before}  \r\n  {behind}",
            f"{before}\\\n{behind}",
            f"{before}\\\r\n    {behind}",
            f"{'-' * 40}{before}=\r\n{behind}",
        ]
    assert all(_kinds(value, *texts))


@pytest.mark.parametrize("language", ["python", "javascript", "bash", "yaml", "http"])
def test_secret_is_found_in_syntax_highlighted_html(language: str) -> None:
    for value in ("12ab34cd56ef7890aa11bb22cc33dd44", "madeup-0123.456789+abcdef/ghij=="):
        page = highlight(f"key = {value}\n", get_lexer_by_name(language), HtmlFormatter())
        assert _kinds(value, page) != [set()], page


def test_secret_split_across_xml_runs_of_a_word_document_is_found() -> None:
    """It begins another run for each edit, and around what its spelling checker marks."""
    style = '<w:rPr><w:rFonts w:ascii="Consolas" w:hAnsi="Consolas" w:cs="Consolas"/><w:sz w:val="18"/></w:rPr>'
    between = f'</w:t></w:r><w:proofErr w:type="spellEnd"/><w:r w:rsidR="00AB12CD" w:rsidRPr="00123456">{style}<w:t>'
    value = "madeup0123456789abcd"
    assert all(_kinds(value, *(f"<w:t>{value[:at]}{between}{value[at:]}</w:t>" for at in range(1, len(value)))))


def test_short_secret_split_across_lines_is_not_matched() -> None:
    assert _kinds("madeup1234", "made\nup1234", "madeup\n1234") == [set(), set()]


def test_match_is_labeled_with_the_simplest_encoding() -> None:
    assert _kinds("madeup1234", "madeup1234") == [{"plain"}]


def test_non_utf8_secret_gets_only_byte_based_encodings() -> None:
    kinds = {form.kind for form in iter_forms(b"\xff\xfe made up")}
    assert kinds == {"plain", "percent", "hex", "decimal", "base64", "base64url", "json", "css", "html", "shell"}


def test_a_value_of_many_backslashes_is_found() -> None:
    value = "a" + "\\" * 8 + "b"
    assert all(_kinds(value, json.dumps(value), json.dumps(json.dumps(value))))
