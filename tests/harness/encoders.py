"""Values as other programs write them.  Nothing here is ours: each form comes out of the encoder of the program named.

Each function takes values and returns forms, in the same order.  A program is started once for all values.
"""

import base64
import csv
import html
import io
import json
import plistlib
import pprint
import quopri
import shlex
import sqlite3
import subprocess
import xml.sax.saxutils
from collections.abc import Callable, Iterator, Sequence
from email.message import EmailMessage
from email.quoprimime import header_encode
from functools import partial
from pathlib import Path
from urllib.parse import quote, quote_plus, urlencode
from xml.etree import ElementTree

import yaml

from harness.parts import node_home, require

Forms = dict[str, list[bytes]]

_NODE = r"""
const values = JSON.parse(require('fs').readFileSync(0, 'utf8'))
const url = v => { const u = new URL('postgres://user@db.example.com/x'); u.password = v; return u.href }
const to = {
  'URL': url,
  'URL of http': v => { const u = new URL('https://user@example.com/x'); u.password = v; return u.href },
  'URL with a query': v => { const u = new URL('https://example.com/x'); u.searchParams.set('k', v); return u.href },
  'URL with a fragment': v => { const u = new URL('https://example.com');
     u.hash = v.replace(/[\n\r\t]/g, escape); return u.href },
  'encodeURI': encodeURI, 'encodeURIComponent': encodeURIComponent, 'escape': escape,
  'percent twice': v => encodeURIComponent(encodeURIComponent(v)),
  'querystring': v => require('querystring').stringify({ k: v }),
  'URLSearchParams': v => new URLSearchParams({ k: v }).toString(),
  'JSON': v => JSON.stringify({ k: v }), 'JSON in JSON': v => JSON.stringify({ k: JSON.stringify({ k: v }) }),
  'JSON three times': v => JSON.stringify(JSON.stringify(JSON.stringify(v))),
  'JSON in a query': v => 'q=' + encodeURIComponent(JSON.stringify({ k: v })),
  'inspect': v => require('util').inspect({ k: v }),
  'base64': v => Buffer.from(v).toString('base64'), 'base64url': v => Buffer.from(v).toString('base64url'),
  'hex': v => Buffer.from(v).toString('hex'),
  'buffer in JSON': v => JSON.stringify(Buffer.from(v)), 'array': v => new Uint8Array(Buffer.from(v)).toString(),
  'hex with colons': v => Buffer.from(v).toString('hex').match(/../g).join(':'),
}
const out = {}
for (const [name, encode] of Object.entries(to)) out[name] = values.map(v => encode(v))
console.log(JSON.stringify(out))
"""

_JAVA = r"""
import java.io.*; import java.net.*; import java.nio.charset.*; import java.util.*;
public class Encoders {
  static String hex(String s) { return HexFormat.of().formatHex(s.getBytes(StandardCharsets.UTF_8)); }
  public static void main(String[] a) throws Exception {
    var in = new BufferedReader(new InputStreamReader(System.in));
    for (String line; (line = in.readLine()) != null; ) {
      String v = new String(HexFormat.of().parseHex(line), StandardCharsets.UTF_8);
      var properties = new Properties(); properties.setProperty("k", v);
      var text = new StringWriter(); properties.store(text, null);
      var latin = new ByteArrayOutputStream(); properties.store(latin, null);
      var xml = new ByteArrayOutputStream(); properties.storeToXML(xml, null);
      System.out.println(String.join(" ",
        hex(new URI("jdbc", "user:" + v, "db.example.com", -1, "/x", null, null).toString()),
        hex(new URI("jdbc", "user:" + v, "db.example.com", -1, "/x", null, null).toASCIIString()),
        hex(URLEncoder.encode(v, StandardCharsets.UTF_8)), hex(text.toString()), hex(latin.toString("ISO-8859-1")),
        hex(xml.toString("UTF-8")),
        hex(Base64.getMimeEncoder().encodeToString(("-".repeat(50) + v + "=".repeat(50)).getBytes("UTF-8")))));
    }
  }
}
"""
_JAVA_NAMES = ("URI", "ASCII URI", "URLEncoder", "Properties", "Properties in Latin-1", "Properties in XML", "MIME")

_PERL = r"""
use MIME::QuotedPrint; use MIME::Base64; use Data::Dumper; $Data::Dumper::Useqq = 1; $Data::Dumper::Terse = 1;
while (<STDIN>) { chomp; my $v = pack 'H*', $_;
  print join(' ', map { unpack 'H*', $_ } quotemeta $v, encode_qp('-' x 66 . $v . '-' x 20), Dumper($v),
    encode_base64('-' x 50 . $v . '-' x 20), map { my $f = $_; join '', map { sprintf $f, ord } split //, $v }
    '\x%02x', '\%03o', '\%d'), "\n" }
"""
_PERL_NAMES = ("quotemeta", "quoted-printable", "Dumper", "MIME base64", "\\x of each", "octal", "decimal escapes")

_SHELLS = {
    "bash": {
        "%q": "printf '%q\\0' \"$v\"",
        "@Q": "printf '%s\\0' \"${v@Q}\"",
        "declare -p": "declare -p v; printf '\\0'",
    },
    "zsh": {f"({flags})": f"printf '%s\\0' \"${{({flags})v}}\"" for flags in ("q", "qq", "qqq", "qqqq", "q-", "q+")},
}

# What Go's templates can do (text/template).
_GO = ('printf "%q"', 'printf "%+q"', 'printf "%x"', 'printf "% X"', 'printf "%#v"', "html", "js", "urlquery")


def encoded(values: Sequence[str]) -> Forms:
    """Each form of each value, by the program's name and its encoder's."""
    forms: Forms = {}
    for name, encode in _PYTHON.items():
        forms[f"Python: {name}"] = [as_bytes(encode(value)) for value in values]
    for program, every in (("node", _node), ("java", _java), ("perl", _perl), ("jq", _jq), ("shell", _shells),
                           ("fish", _fish), ("kubectl", _go), ("xxd", _dumps)):  # fmt: skip
        forms |= {f"{program}: {name}": written for name, written in every(values)}
    return forms


def as_bytes(text: str | bytes) -> bytes:
    return text if isinstance(text, bytes) else text.encode()


def _run(*argv: str, given: bytes = b"") -> bytes:
    if not Path(argv[0]).is_absolute():
        require(argv[0])
    return subprocess.run(argv, input=given, stdout=subprocess.PIPE, check=True, timeout=120).stdout


def _node(values: Sequence[str]) -> Iterator[tuple[str, list[bytes]]]:
    printed = json.loads(_run(str(node_home() / "bin/node"), "-e", _NODE, given=json.dumps(values).encode()))
    for name, written in printed.items():
        yield name, [text.encode() for text in written]


def _by_line(names: Sequence[str], printed: bytes) -> Iterator[tuple[str, list[bytes]]]:
    lines = [[bytes.fromhex(word) for word in line.split()] for line in printed.decode().splitlines()]
    for at, name in enumerate(names):
        yield name, [line[at] for line in lines]


def _in_hex(values: Sequence[str]) -> bytes:
    return "".join(f"{value.encode().hex()}\n" for value in values).encode()


def _java(values: Sequence[str]) -> Iterator[tuple[str, list[bytes]]]:
    import tempfile

    with tempfile.TemporaryDirectory() as directory:
        source = Path(directory) / "Encoders.java"
        source.write_text(_JAVA)
        yield from _by_line(_JAVA_NAMES, _run("java", str(source), given=_in_hex(values)))


def _perl(values: Sequence[str]) -> Iterator[tuple[str, list[bytes]]]:
    yield from _by_line(_PERL_NAMES, _run("perl", "-e", _PERL, given=_in_hex(values)))


def _jq(values: Sequence[str]) -> Iterator[tuple[str, list[bytes]]]:
    given = json.dumps(values).encode()
    for name in ("json", "uri", "sh", "html", "base64", "csv", "tsv"):
        argument = "[.]" if name in ("csv", "tsv") else "."
        printed = _run("jq", "-j", f'.[] | {argument} | @{name} | ., "\\u0000"', given=given)
        yield f"@{name}", printed.split(b"\0")[:-1]
    yield "-a", _run("jq", "-ac", ".[]", given=given).splitlines()


def _shells(values: Sequence[str]) -> Iterator[tuple[str, list[bytes]]]:
    for shell, ways in _SHELLS.items():
        for name, command in ways.items():
            script = f'for v in "$@"; do {command}; done'
            yield f"{shell} {name}", _run(shell, "-c", script, shell, *values).split(b"\0")[:-1]


def _fish(values: Sequence[str]) -> Iterator[tuple[str, list[bytes]]]:
    for style in ("script", "url"):
        script = f"for v in $argv; string escape --style={style} -- $v | string collect; printf '\\0'; end"
        yield style, [each.rstrip(b"\n") for each in _run("fish", "-c", script, *values).split(b"\0")[:-1]]


def _go(values: Sequence[str]) -> Iterator[tuple[str, list[bytes]]]:
    literals = [f"--from-literal=v{at:03}={value}" for at, value in enumerate(values)]
    for name in _GO:
        template = "--template={{range .data}}{{NAME .}}\x01\x02{{end}}".replace("NAME", name)
        yield name, _configmap("go-template", *literals, template).split(b"\x01\x02")[:-1]
    for output in ("json", "yaml"):
        yield output, [_configmap(output, f"--from-literal=v={value}") for value in values]


def _configmap(output: str, *more: str) -> bytes:
    return _run("kubectl", "create", "configmap", "x", "--dry-run=client", f"--output={output}", *more)


def _dumps(values: Sequence[str]) -> Iterator[tuple[str, list[bytes]]]:
    for name, *argv in (
        ("-p", "xxd", "-p"), ("-i", "xxd", "-i"), ("-u -p", "xxd", "-u", "-p"), ("od", "od", "-An", "-v", "-tx1"),
        ("openssl", "openssl", "base64"), ("openssl -A", "openssl", "base64", "-A"), ("base64", "base64"),
    ):  # fmt: skip
        yield name, [_run(*argv, given=b"=" * 31 + value.encode() + b"\n") for value in values]
    wide = [_run("iconv", "-f", "UTF-8", "-t", "UTF-16LE", given=value.encode()) for value in values]
    yield "-p of UTF-16", [_run("xxd", "-p", "-c", "0", given=each) for each in wide]
    yield "printf", [_run("/usr/bin/printf", "%q", value) for value in values]


def _email(value: str) -> bytes:
    message = EmailMessage()
    message.set_content("-" * 70 + value + " " + value + "\n" + "ä" * 9, cte="quoted-printable")
    return bytes(message)


def _csv(value: str) -> str:
    written = io.StringIO()
    csv.writer(written).writerow(["a,b", value])
    return written.getvalue()


def _old(value: str) -> bytes:
    """In the character set of western Windows, if that has all characters."""
    known = value.encode("cp1252", "ignore")
    return known if known.decode("cp1252") == value else value.encode()


def _in_xml(value: str) -> bytes:
    return ElementTree.tostring(ElementTree.Element("a", {"k": value}))


def _in_xml_text(value: str) -> bytes:
    element = ElementTree.Element("a")
    element.text = value
    return ElementTree.tostring(element)


def _sql(value: str) -> str:
    with sqlite3.connect(":memory:") as database:
        return str(database.execute("select quote(?)", (value,)).fetchone()[0])


def _wrapped(value: str, columns: int, before: int) -> str:
    text = base64.b64encode(b"-" * before + value.encode() + b"=" * 60).decode()
    return "\n".join(text[at : at + columns] for at in range(0, len(text), columns))


def _yaml(style: str | None, value: str) -> bytes:
    return yaml.dump({"a": {"k": value}}, default_style=style, encoding="utf-8", allow_unicode=style == "'", width=40)


_PYTHON: dict[str, Callable[[str], str | bytes]] = {
    "the value": str,
    "with CRLF": lambda value: value.replace("\n", "\r\n"),
    "indented": lambda value: "k: |\n" + "".join(f"      {line}\n" for line in value.split("\n")),
    "quoted twice": lambda value: "".join(f"> > {line}\n" for line in value.split("\n")),
    "commented": lambda value: "".join(f"    # {line}\n" for line in value.split("\n")),
    "in a patch": lambda value: "".join(f"+{line}\n" for line in value.split("\n")),
    "utf-16": lambda value: f"x={value}\r\n".encode("utf-16"),
    "utf-16-le": lambda value: value.replace("\n", "\r\n").encode("utf-16-le"),
    "utf-16-be": lambda value: value.replace("\n", "\r\n").encode("utf-16-be"),
    "json": json.dumps,
    "json, not ASCII": partial(json.dumps, ensure_ascii=False),
    "json in csv": lambda value: _csv(json.dumps({"k": value})),
    "json in html": lambda value: html.escape(json.dumps({"k": value})),
    "yaml in json": lambda value: json.dumps("k: |\n" + "".join(f"  {line}\n" for line in value.split("\n"))),
    "json of lines": lambda value: json.dumps(value.splitlines(keepends=True), indent=1),  # as Jupyter has it
    "a string of several lines": lambda value: "\n    ".join(map(repr, value.splitlines(keepends=True))),
    "cp1252": _old,
    "in a header": lambda value: header_encode(value.encode()),
    "json in json": lambda value: json.dumps({"k": json.dumps({"k": value})}),
    "quote": quote,
    "quote, nothing safe": partial(quote, safe=""),
    "quote as SQLAlchemy": partial(quote, safe=" +"),
    "quote_plus": quote_plus,
    "urlencode": lambda value: urlencode({"k": value}),
    "quote twice": lambda value: quote(quote(value, safe=""), safe=""),
    "quote three times": lambda value: quote(quote(quote(value))),
    "html.escape": html.escape,
    "xmlcharrefreplace": lambda value: html.escape(value).encode("ascii", "xmlcharrefreplace"),
    "saxutils.escape": xml.sax.saxutils.escape,
    "quoteattr": xml.sax.saxutils.quoteattr,
    "an XML attribute": _in_xml,
    "XML text": _in_xml_text,
    "plist": lambda value: plistlib.dumps({"k": value}),
    "repr": repr,
    "ascii": ascii,
    "repr of bytes": lambda value: repr(value.encode()),
    "pprint": partial(pprint.pformat, width=200),
    "shlex.quote": shlex.quote,
    "csv": _csv,
    "SQL": _sql,
    "quopri": lambda value: quopri.encodestring(b"k=" + b"-" * 60 + value.encode() + b"-" * 20),
    "quopri, further on": lambda value: quopri.encodestring(b"k=" + b"-" * 66 + value.encode()),
    "email": _email,
    "base64 twice": lambda value: base64.b64encode(base64.b64encode(f"user:{value}".encode())),
    "base64 of base64 in JSON": lambda value: base64.b64encode(
        json.dumps({"auth": base64.b64encode(f"me:{value}".encode()).decode()}).encode()
    ),
    "base64 of JSON": lambda value: base64.b64encode(json.dumps({"password": value}).encode()),
    "base64 of JSON in UTF-8": lambda value: base64.b64encode(json.dumps({"p": value}, ensure_ascii=False).encode()),
    "base64 of UTF-16": lambda value: base64.b64encode(f"$p = '{value}'".encode("utf-16-le")),
    "encodebytes": lambda value: base64.encodebytes(b"-" * 50 + value.encode() + b"=" * 50),
    "encodebytes in JSON": lambda value: json.dumps(
        base64.encodebytes(b"-" * 50 + value.encode() + b"=" * 50).decode()
    ),
    "wrapped at 64": lambda value: _wrapped(value, 64, 40),
    "wrapped at 76": lambda value: _wrapped(value, 76, 53),
    "wrapped at 76 with CRLF in JSON": lambda value: json.dumps(_wrapped(value, 76, 50).replace("\n", "\r\n")),
    "hex with spaces": lambda value: value.encode().hex(" "),
    "hex with colons": lambda value: value.encode().hex(":").upper(),
    "hex with dashes": lambda value: value.encode().hex("-"),
    "an array, no spaces": lambda value: ",".join(f"0x{byte:02x}" for byte in value.encode()),
    "a list": lambda value: str([*value.encode()]),
    "an array": lambda value: ", ".join(f"0x{byte:02x}" for byte in value.encode()),
    "yaml": partial(_yaml, None),
    "yaml in single quotes": partial(_yaml, "'"),
    "yaml in double quotes": partial(_yaml, '"'),
    "yaml block": partial(_yaml, "|"),
}
