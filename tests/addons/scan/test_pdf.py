"""Text in PDF, as its writers set it: in pieces, by the numbers of glyphs, in digits of base 85, and encrypted."""

import base64
import zlib
from collections.abc import Callable
from pathlib import Path

import pytest

from factorywager.addons.scan.scan import ScanReport

Search = Callable[..., ScanReport]
_VALUE = "madeup_0123456789abcdefghijklmnop"
_CODES = {letter: code for code, letter in enumerate(sorted(set(_VALUE)), 3)}
_GLYPHS = "".join(f"{_CODES[letter]:04x}" for letter in _VALUE)
_OCTAL = "".join(f"\\{ord(letter):03o}" for letter in _VALUE)
_NOT_OCTAL = r"\8\9"
_RANGE = f"<0003> <{2 + len(_CODES):04x}> [{' '.join(f'<{ord(letter):04x}>' for letter in _CODES)}]"
_SHIFTED = "".join(f"{ord(letter) - 29:04x}" for letter in _VALUE)
_FONT = "<< /Type /Font /Subtype /Type0 /ToUnicode 6 0 R >>"


def _pdf(page: str, *objects: str, digits: bool = False, plain: bool = False, table: str = "") -> bytes:
    """A document whose page is object 5 and whose table of letters is object 6."""
    out = [b"%PDF-1.7\n", *(each.encode() for each in objects)]
    for number, text in ((5, page), (6, table)):
        data = text.encode("latin-1")
        if not plain:
            data = zlib.compress(data)
        if digits:
            data = base64.a85encode(data, wrapcol=76) + b"~>"
        out.append(b"%d 0 obj\n<< /Length %d >>\nstream\n%b\nendstream\nendobj\n" % (number, len(data), data))
    return b"".join([*out, b"trailer << /Root 1 0 R >>\n%%EOF\n"])


def _table(*entries: str, kind: str = "char") -> str:
    """As writers make them (Adobe Technical Note 5411)."""
    return "\n".join(["begincmap", f"{len(entries)} beginbf{kind}", *entries, f"endbf{kind}", "endcmap"])


_RESOURCES = "3 0 obj << /Font << /F1 4 0 R >> >> endobj\n"
_IN_FONT = (_RESOURCES, f"4 0 obj {_FONT} endobj\n")
_BY_GLYPH = f"BT /F1 12 Tf <{_GLYPHS[:40]}> Tj 4 0 Td [<{_GLYPHS[40:80]}> -20 <{_GLYPHS[80:]}>] TJ ET"
_EACH = _table(*(f"<{code:04x}> <{ord(letter):04x}>" for letter, code in _CODES.items()))
_PACKED = f"3 0 4 {len('<< /Font << /F1 4 0 R >> >> ')} ", f"<< /Font << /F1 4 0 R >> >> {_FONT}"
_IN_STREAM = zlib.compress("".join(_PACKED).encode()).decode("latin-1")
_DOCUMENTS: dict[str, bytes] = {
    "pieces with space between them": _pdf(f"BT /F1 9 Tf [({_VALUE[:5]}) 28 ({_VALUE[5:9]}) -3 ({_VALUE[9:]})] TJ ET"),
    "digits of base 85": _pdf(f"BT /F1 9 Tf ({_VALUE}) Tj ET", digits=True),
    "octal escapes": _pdf(f"BT /F1 9 Tf (\\({_OCTAL}\\)) Tj ET"),
    "escaped digits that are not octal": _pdf(f"BT /F1 9 Tf ({_VALUE.replace('89', _NOT_OCTAL)}) Tj ET"),
    "glyphs": _pdf(_BY_GLYPH, *_IN_FONT, table=_EACH),
    "glyphs, not deflated": _pdf(_BY_GLYPH, *_IN_FONT, table=_EACH, plain=True),
    "glyphs, whose letters are listed in a range": _pdf(_BY_GLYPH, *_IN_FONT, table=_table(_RANGE, kind="range")),
    "glyphs, whose letters follow one another": _pdf(
        f"BT /F1 12 Tf <{_SHIFTED}> Tj ET", *_IN_FONT, table=_table("<0003> <0061> <0020>", kind="range")
    ),
}


@pytest.mark.parametrize("name", _DOCUMENTS)
def test_the_text_of_a_page_is_searched(name: str, keep: Callable[..., None], search: Search, tmp_path: Path) -> None:
    keep(entry=_VALUE)
    (tmp_path / "file").write_bytes(_DOCUMENTS[name])
    report = search(tmp_path / "file")
    assert len(report.findings) == 1
    assert report.skipped == []


def test_secret_is_found_if_the_font_is_in_an_object_stream(
    keep: Callable[..., None], search: Search, tmp_path: Path
) -> None:
    keep(entry=_VALUE)
    head = f"2 0 obj << /Type /ObjStm /N 2 /First {len(_PACKED[0])} >>\nstream\n"
    objects = head.encode() + _IN_STREAM.encode("latin-1") + b"\nendstream\nendobj\n"
    (tmp_path / "file").write_bytes(_pdf(_BY_GLYPH, table=_EACH).replace(b"%PDF-1.7\n", b"%PDF-1.7\n" + objects))
    assert len(search(tmp_path / "file").findings) == 1


def test_encrypted_pdf_is_reported_as_partly_searched(
    keep: Callable[..., None], search: Search, tmp_path: Path
) -> None:
    keep(entry=_VALUE)
    (tmp_path / "file").write_bytes(_pdf("").replace(b"trailer <<", b"trailer << /Encrypt 9 0 R"))
    assert [each.why for each in search(tmp_path / "file").skipped] == ["only partly unpacked: encrypted"]


@pytest.mark.parametrize("glyph", ["<0001> Tj", "/Span<</ActualText (ff) >> BDC <0001> Tj EMC"])
def test_a_ligature_is_read_as_its_letters(glyph, keep, search, tmp_path):
    """Chromium writes the second form."""
    keep(entry=f"{_VALUE[:16]}ff{_VALUE[16:]}")
    table = _table("<0001> <fb00>", *(f"<{code:04x}> <{ord(letter):04x}>" for letter, code in _CODES.items()))
    page = f"BT /F1 12 Tf <{_GLYPHS[:64]}> Tj {glyph} <{_GLYPHS[64:]}> Tj ET"
    (tmp_path / "file").write_bytes(_pdf(page, *_IN_FONT, table=table))
    assert len(search(tmp_path / "file").findings) == 1
