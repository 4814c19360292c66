"""The page on forms promises these kinds and parts of a value, and each one is found."""

from base64 import b64encode
from pathlib import Path
from typing import Final

import pytest

from factorywager.matching import notations
from factorywager.matching.forms import iter_forms
from factorywager.matching.parts import find_secret_parts

# The kinds of a value's forms, as reports name them, and the parts of a value.  The page is written from this.
KINDS: Final = {
    "plain": "unchanged. This includes a word of 16 or more characters that is wrapped by a terminal or split by HTML "
    "or Word tags; a multi-line value that is indented, commented out, quoted, joined with spaces or has different "
    "newlines; and a private key that is on one line, lacks its BEGIN and END lines, or was converted between "
    "PKCS #1 and PKCS #8",
    "json": "escaped as a JSON string by .NET, Go, Java, JavaScript, PHP or Python, including nested JSON, YAML and "
    "Jupyter notebooks",
    "shell": "quoted for bash, zsh, fish, PowerShell or cmd; with `\\x` or octal escapes; or escaped as in Python's "
    "`repr`, `.properties` files, and the history files of zsh, fish, psql and mysql",
    "percent": "percent-encoded (URL-encoded), once or repeatedly",
    "url": "as the password in a URL",
    "basic-auth": "in an HTTP Basic authentication header",
    "html": "with HTML or XML entities",
    "css": "with CSS escapes",
    "quoted-printable": "quoted-printable, as used in email",
    "doubled-quotes": "with quotes, `$`, `%` or braces doubled, as in SQL, CSV, YAML, Compose, systemd and Terraform",
    "hex": "as hex digits, with or without separators. `fw scan` and `fw audit prove` also read hex dumps with offsets",
    "decimal": "as an array of byte values, as printed by Node, Python, Java, Go or Rust",
    "base64": "in base64, alone or inside larger data, on one or several lines; also double-encoded, or encoded from "
    "UTF-16",
    "base64url": "in URL-safe base64, which uses `-` and `_`",
    "binary": "as the decoded bytes of a PEM private key",
    "line": "as a single line of a private key",
    "latin-1": "in Windows' Western European code page. On Windows, also in the system's own ANSI and OEM code pages",
    "utf-16": "in UTF-16, in either byte order",
}

PARTS: Final = {
    "a field of a JSON, YAML or TOML document, at any depth": '{"username": "app", "password": "example-4711"}',
    "a line of a `.env` or `.ini` file": "DB_USER=app\nDB_PASSWORD=example-4711\n",
    "the first line of a `pass` entry": "example-4711\nlogin: app\n",
    "the password in a URL": "postgresql://app:example-4711@db.example.com/shop",
    "a URL query parameter": "jdbc:postgresql://db.example.com/shop?user=app&password=example-4711",
    "a field of a connection string": "Server=db.example.com;User Id=app;Password=example-4711",
    "a libpq keyword/value string": "host=db.example.com user=app password=example-4711",
    "an HTTP header value": "Basic YXBwOmV4YW1wbGUtNDcxMQ==",
}

PAGE = Path(__file__).parents[2] / "docs" / "reference" / "scanning.md"


def _table(text: str, head: str, rows: dict[str, str]) -> str:
    """The page with these rows in the table that begins with ``head``."""
    before, found, rest = text.partition(f"{head}\n|---|---|\n")
    assert found, head
    _, end, after = rest.partition("\n\n")
    lines = "\n".join(f"| {left} | {right} |" for left, right in rows.items())
    return before + found + lines + (end or "\n") + after


def test_scanning_reference_lists_the_tested_kinds_and_parts(request: pytest.FixtureRequest) -> None:
    text = PAGE.read_text()
    made = _table(text, "| kind | how the value is written |", {f"`{kind}`": what for kind, what in KINDS.items()})
    examples = {what: f"`{text.strip()}`".replace("\n", "` `") for what, text in PARTS.items()}
    made = _table(made, "| part | example |", examples)
    if request.config.getoption("--write-pages"):
        PAGE.write_text(made)
    else:
        assert made == text, "docs/reference/scanning.md differs from this file; --write-pages writes it"


def test_every_implemented_encoding_is_documented() -> None:
    key = b64encode(b"\x30\x82" + bytes(range(200)))
    content = b"\n".join(key[at : at + 64] for at in range(0, len(key), 64))
    known = {
        form.kind for value in ("made-up_é+0815".encode(), b"made-up+/?>0815", content) for form in iter_forms(value)
    }
    assert known | {*notations.NOTATIONS, notations.PLAIN, "url", "basic-auth"} == KINDS.keys()


@pytest.mark.parametrize("text", PARTS.values(), ids=PARTS)
def test_every_documented_secret_part_is_found(text: str) -> None:
    assert [part.text for part in find_secret_parts(text)] == ["example-4711"]
