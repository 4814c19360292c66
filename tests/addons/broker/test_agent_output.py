"""What an agent reads of a program's output: no value, however it is written, and no more than 100 kB."""

import base64

import pytest

from factorywager.addons.broker.commands.mcp_programs import AgentOutput

VALUE = b"made-up-value-7Qb2aZ93kQ"
MASK = "[masked:API_TOKEN]"


def _read(*pieces: bytes) -> str:
    output = AgentOutput({"API_TOKEN": VALUE})
    for piece in pieces:
        output.add(piece)
    return output.end()


@pytest.mark.parametrize(
    "written",
    [
        VALUE,
        base64.b64encode(VALUE),
        VALUE.hex().encode(),
        VALUE.decode().encode("utf-16-le"),
        VALUE[:9] + b"\x1b[1;31m" + VALUE[9:12] + b"\x1b[m" + VALUE[12:],  # as `grep --color` marks what it has found
        b"\0".join(VALUE[at : at + 1] for at in range(len(VALUE))),
        VALUE[:5] + b"\x08\x7f\r" + VALUE[5:],
        VALUE[:5] + "\u200b\u202e".encode() + VALUE[5:],
    ],
    ids=["plain", "base64", "hex", "utf-16", "coloured", "nul", "controls", "invisible"],
)
def test_secret_in_output_is_masked_in_any_encoding(written: bytes) -> None:
    assert _read(b"it is " + written + b" here") == f"it is {MASK} here"
    assert _read(b"it is ", *(written[at : at + 1] for at in range(len(written))), b" here") == f"it is {MASK} here"


def test_output_for_the_agent_keeps_unicode_text_and_drops_control_characters() -> None:
    assert _read("Grüße\t✓\r\n".encode(), b"\x1b]0;title\x07\x1b[2Jnext\xff") == "Grüße\t✓\n]0;titlenext\ufffd"
    assert _read("é".encode()[:1], "é".encode()[1:], b"\x1b", b"[3", b"1mred", b"\x1b[") == "éred["


def test_the_beginning_and_the_end_of_long_output_are_kept() -> None:
    text = _read(b"begin", *[b"x" * 65536] * 4, VALUE * 9, b"end")
    assert len(text) <= 100_000
    assert text.startswith("beginx")
    assert text.endswith(f"{MASK * 9}end")
    assert "\n[162,514 bytes omitted]\n" in text


def test_truncated_secret_at_the_end_of_the_output_is_masked() -> None:
    assert _read(b"it is ", VALUE[:-3]) == f"it is {MASK}"
