"""A mask in UTF-16 output is UTF-16 too, so the text after it stays readable."""

import pytest

from factorywager.matching.masked_forms import list_masked_forms
from factorywager.matching.masker import Masker, PurePythonFinder


@pytest.mark.parametrize("codec", ["utf-16-le", "utf-16-be"])
@pytest.mark.parametrize("value", ["made-up-9f8Qz7Lk", "пароль-made-up-47€", "made-up-first\nmade-up-second"])
@pytest.mark.parametrize("text", ["{0}", "is {0}", "{0} was it\r\n", "я{0}я", "a {0} b {0} c"])
def test_masker_keeps_utf16_output_valid_for_any_chunk_size(codec: str, value: str, text: str) -> None:
    data, forms = text.format(value.replace("\n", "\r\n")).encode(codec), list_masked_forms({"KEY": value.encode()})
    for size in (1, 7, len(data)):
        masker = Masker(forms, PurePythonFinder, keeps_utf_16=True)
        pieces = [bytes(each) for at in range(0, len(data), size) for each in masker.feed(data[at : at + size])]
        assert b"".join([*pieces, *masker.end()]).decode(codec) == text.format("[masked:KEY]")
