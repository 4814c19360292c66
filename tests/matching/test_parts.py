"""The secrets within a value are found, and replaced so that the format's own reader sees nothing else change."""

import configparser
import ctypes
import io
import json
import tomllib
from base64 import b64decode, b64encode
from collections.abc import Callable, Mapping
from ctypes.util import find_library
from typing import Any
from urllib.parse import parse_qsl, quote, unquote, urlsplit

import pytest
import yaml
from dotenv import dotenv_values
from hypothesis import assume, given, settings
from hypothesis import strategies as st

from factorywager.detection.indirect_values import describe_indirect_value
from factorywager.detection.names import is_short_number_or_path
from factorywager.errors import ArgumentValueError
from factorywager.matching.logins import apply_secret_change
from factorywager.matching.parts import MAX_SEPARATORS, MAX_TEXT_LENGTH, find_secret_parts
from harness.plugin.repeats import often

SECRET = "Vx8Rm2Kq9TzL"
OTHER = "Nw4Bc7Yd1GhP"
KEY = "-----BEGIN PRIVATE KEY-----\nMIIEvQIBADANBgkq\nhkiG9w0BAQEFAASC\n-----END PRIVATE KEY-----\n"
BODY = "MIIEvQIBADANBgkq\nhkiG9w0BAQEFAASC"


def base64(text: str) -> str:
    return b64encode(text.encode()).decode()


AWS = {"engine": "postgres", "host": "db", "port": 5432, "username": "app", "password": SECRET, "dbname": "shop"}

FORMS = {
    "AWS's document for a database": json.dumps(AWS),
    "JSON in JSON": json.dumps({"config": json.dumps({"servers": [{"api_key": SECRET}]})}),
    "a URL in JSON": json.dumps({"url": f"postgres://app:{SECRET}@db/shop", "pool": 5, "verbose": True}),
    "JSON in base64": base64(json.dumps(AWS)),
    "docker's file": json.dumps({"auths": {"ghcr.io": {"auth": base64(f"app:{SECRET}")}}}),
    "a Kubernetes Secret": f"kind: Secret\napiVersion: v1\ndata:\n  user: YXBw\n  password: {base64(SECRET)}\n",
    "a kubeconfig": f"apiVersion: v1\nkind: Config\nusers:\n- name: me\n  user:\n    token: {SECRET}\n",
    "YAML": f"host: db\nport: 5432\npassword: {SECRET}\n",
    "TOML": f'[db]\nhost = "db"\npassword = "{SECRET}"\n',
    "INI": f"[db]\nhost = db\npassword = {SECRET}\n",
    "dotenv": f"DB_HOST=db\nDB_PASSWORD='{SECRET}'\n",
    "one line of dotenv": f"DB_PASSWORD={SECRET}",
    "one line of dotenv with a URL": f"DATABASE_URL=postgres://app:{SECRET}@db/shop",
    "an entry of pass": f"{SECRET}\nlogin: app\nurl: https://example.com\n",
    "OpenVPN's file": f"app\n{SECRET}\n",
    "netrc": f"machine example.com login app password {SECRET}\n",
    "pgpass": f"db:5432:shop:app:{SECRET}\n",
    "git's credentials": f"https://app:{SECRET}@example.com\nhttps://bot:{SECRET}@example.org\n",
    "HCL": f'provider "shop" {{\n  user     = "app"\n  password = "{SECRET}"\n}}\n',
    "XML": f"<db>\n  <user>app</user>\n  <password>{SECRET}</password>\n</db>",
    "JAAS": f'org.example.PlainLoginModule required username="app" password="{SECRET}";',
    "PostgreSQL's URL": f"postgresql://app:{SECRET}@one,two:5433/shop?sslmode=require",
    "the password in a query": f"jdbc:postgresql://db/shop?user=app&password={SECRET}&ssl=true",
    "SQL Server's JDBC": f"jdbc:sqlserver://db:1433;databaseName=shop;user=app@corp;password={SECRET};encrypt=true",
    "SQL Server without a host": f"sqlserver://;database=shop;password={SECRET}",
    "Db2": f"jdbc:db2://db:50000/shop:user=app;password={SECRET};",
    "Oracle": f"jdbc:oracle:thin:app/{SECRET}@//db:1521/shop",
    "Go's MySQL driver": f"app:{SECRET}@tcp(db:3306)/shop?parseTime=true",
    "libpq's string": f"host=db port=5432 user=app password={SECRET}",
    "ADO.NET": f"Server=db;User ID=app;Pwd={SECRET};Encrypt=True",
    "ODBC": f"Driver={{PostgreSQL Unicode}};Server=db;Uid=app;Pwd={{{SECRET}}};",
    "AMQP": f"amqps://app:{SECRET}@mq/%2Fshop",
    "Redis": f"redis://:{SECRET}@cache:6379/0",
    "Redis for .NET": f"cache:6380,password={SECRET},ssl=True,abortConnect=False",
    "MongoDB": f"mongodb+srv://app:{SECRET}@db.example.com/shop?retryWrites=true",
    "Azure storage": f"DefaultEndpointsProtocol=https;AccountName=shop;AccountKey={SECRET};EndpointSuffix=net",
    "Service Bus": f"Endpoint=sb://shop.example.net/;SharedAccessKeyName=Root;SharedAccessKey={SECRET}",
    "a login": f"app:{SECRET}",
    "a header": f"Authorization: Bearer {SECRET}",
    "a header with a login": f"Authorization: Basic {base64(f'app:{SECRET}')}",
    "a JSON text": json.dumps(SECRET),
}


@pytest.mark.parametrize("form", FORMS)
def test_embedded_secret_is_found_and_replaced_in_every_supported_format(form: str) -> None:
    text = FORMS[form]
    found = {part.text for part in find_secret_parts(text)}
    assert SECRET in found
    # whatever holds it may be there too, if that may be a secret itself
    assert all(SECRET in each or base64(SECRET)[:8] in each or SECRET in unpacked(each) for each in found)
    after = apply_secret_change(text, SECRET, OTHER)
    assert after is not None
    assert OTHER in {part.text for part in find_secret_parts(after)}
    assert apply_secret_change(after, OTHER, SECRET) == text
    assert apply_secret_change(text, "another", OTHER) is None


def unpacked(text: str) -> str:
    try:
        return b64decode(text).decode()
    except ValueError:
        return ""


@pytest.mark.parametrize(
    "text",
    [
        KEY,
        f"-----BEGIN CERTIFICATE-----\nMIIB\n-----END CERTIFICATE-----\n{KEY}",
        json.dumps({"private_key": KEY}),
        f"tls.key: |\n  {KEY.replace(chr(10), chr(10) + '  ')}",
        f"users:\n- user:\n    client-key-data: {base64(KEY)}\n",
    ],
)
def test_private_key_body_is_found_in_any_surrounding_format(text: str) -> None:
    assert [part.text for part in find_secret_parts(text)] == [BODY]


@pytest.mark.parametrize(
    ("text", "secret"),
    [
        ("https://rpc.example.com/v2/madeupABC0123456789madeupABC01234", "madeupABC0123456789madeupABC01234"),
        ("https://hooks.example.com/services/T0001/B0001/abcdefABCDEF0123456789ab", "abcdefABCDEF0123456789ab"),
        ("https://blob.example.net/a/b?sv=2024-01-01&sig=q83%2BEjRWeJCrze8%3D", "q83+EjRWeJCrze8="),
        ("https://0123456789abcdef0123456789abcdef@sentry.example.com/1", "0123456789abcdef0123456789abcdef"),
        ("redis://:pa/ss#word@cache", "pa/ss#word"),
        ('DATABASE={"user":"app","password":"pa/ss#word"}', "pa/ss#word"),
        ("""DATABASE='{"user": "app", "password": "pa ss"}'""", "pa ss"),
        ('Data Source=db;Password="a;""b"', 'a;"b'),
        ("Server=db;Pwd={a}}b};", "a}b"),
        (r"host=db password='a b\'c\\'", "a b'c\\"),
    ],
)
def test_secret_part_is_identified_by_the_format_of_the_value(text: str, secret: str) -> None:
    assert [part.text for part in find_secret_parts(text)] == [secret]


@pytest.mark.parametrize(
    "text",
    [
        *(
            "",
            SECRET,
            "q83+EjRWeJCrze8/NFZ4kKvN7xI0Vg==",
            "correct horse battery staple",
            "db.example.com:5432",
            "a\nb",
        ),
        *("https://example.com/v2/projects", "https://example.com/acme/my-project-2024-release-01", "C:\\keys\\one"),
        json.dumps({"host": "db", "port": 5432, "user": "app", "region": "eu-west-1", "tls": True, "ttl": None}),
        *(
            "host: db\nuser: app\n",
            "{",
            '{"password": ',
            "[" * 5000,
            "password=\udc80",
            "a\0b=c",
            "TOKEN=${OTHER}\nA=b",
        ),
    ],
)
def test_find_secret_parts_returns_nothing_for_text_without_embedded_secrets(text: str) -> None:
    assert find_secret_parts(text) == []
    assert find_secret_parts(text).is_complete


def test_secret_part_repr_and_name_do_not_reveal_secrets() -> None:
    (part,) = find_secret_parts(FORMS["AWS's document for a database"])
    assert (repr(part), part.name) == ("SecretPart('password')", "password")
    text = FORMS["AWS's document for a database"].encode()
    assert json.loads(text[part.begin : part.end]) == SECRET
    (named,) = find_secret_parts(json.dumps({"ghp_0123456789abcdefghijABCDEFGHIJ012345": {"password": SECRET}}))
    assert "ghp_" not in named.name


@pytest.mark.parametrize("text", ['{"password": "' + "x" * MAX_TEXT_LENGTH + '"}', "password=x\n" * MAX_SEPARATORS])
def test_oversized_text_gives_an_incomplete_result(text: str) -> None:
    found = find_secret_parts(text)
    assert found == []
    assert found.is_complete is False


def test_replace_rejects_a_value_that_the_format_cannot_hold() -> None:
    (part,) = find_secret_parts(FORMS["Redis for .NET"])
    with pytest.raises(ArgumentValueError, match="cannot write a value"):
        part.replace("a,b")
    (part,) = find_secret_parts(KEY)
    with pytest.raises(ArgumentValueError, match="cannot be written into the field"):
        part.replace("not a key!")


# --- what the formats' own programs write and read --------------------------------------------------


def conninfo(text: str) -> Mapping[str, str]:
    """What libpq itself reads (its manual, PQconninfoParse)."""
    library = find_library("pq")
    if library is None:
        pytest.skip("needs libpq")

    class Option(ctypes.Structure):
        _fields_ = [(name, ctypes.c_char_p) for name in ("keyword", "envvar", "compiled", "val", "label", "dispchar")]
        _fields_ += [("dispsize", ctypes.c_int)]

    pq = ctypes.CDLL(library)
    pq.PQconninfoParse.restype = ctypes.POINTER(Option)
    options = pq.PQconninfoParse(text.encode(), None)
    assert options, text
    found = {}
    for option in options:
        if option.keyword is None:
            break
        if option.val is not None:
            found[option.keyword.decode()] = option.val.decode()
    return found


def of_url(text: str) -> Mapping[str, Any]:
    url = urlsplit(text)
    return {"user": url.username, "password": unquote(url.password or ""), "host": url.hostname, "path": url.path}


def ini(text: str) -> Mapping[str, str]:
    parser = configparser.RawConfigParser()
    parser.read_string(text)
    return dict(parser.items("db"))


WRITERS: dict[str, tuple[Callable[[str], str], Callable[[str], Any]]] = {
    "json": (lambda password: json.dumps({"user": "app", "password": password, "n": [1, None]}, indent=2), json.loads),
    "json, as it is": (lambda password: json.dumps([{"password": password}], ensure_ascii=False), json.loads),
    "yaml": (lambda password: yaml.safe_dump({"user": "app", "password": password, "n": 1}), yaml.safe_load),
    "urllib": (lambda password: f"amqp://app:{quote(password, safe='')}@mq/x?y=z", of_url),
    "a query": (
        lambda password: f"https://example.com/x?user=app&password={quote(password, safe='')}",
        lambda text: dict(parse_qsl(urlsplit(text).query, keep_blank_values=True)),
    ),
    "libpq's URL": (lambda password: f"postgresql://app:{quote(password, safe='')}@a,b/x", conninfo),
    "libpq's query": (lambda password: f"postgresql://app@a/x?password={quote(password, safe='')}&port=1", conninfo),
    "libpq": (
        lambda password: "user=app password='" + password.replace("\\", "\\\\").replace("'", "\\'") + "' host=a",
        conninfo,
    ),
    "toml": (
        lambda password: f"user = 'app'\n[db]\npassword = {json.dumps(password, ensure_ascii=False)}\n",
        tomllib.loads,
    ),
    "dotenv": (
        lambda password: f"USER=app\nPASSWORD='{password}'\n",
        lambda text: dotenv_values(stream=io.StringIO(text)),
    ),
    "ini": (lambda password: f"[db]\nuser = app\npassword = {password}\n", ini),
}
SIMPLE = ("dotenv", "ini")  # what these writers would have to escape is left out

# no control characters: TOML and YAML have escapes of their own for these
PASSWORDS = st.text(st.characters(exclude_categories=["C", "Z"]), min_size=8, max_size=30)


@pytest.mark.long
@pytest.mark.parametrize("writer", WRITERS)
@settings(max_examples=often(1000))
@given(data=st.data())
def test_replace_changes_only_the_secret_for_the_formats_real_parser(writer: str, data: st.DataObject) -> None:
    write, read = WRITERS[writer]
    plain = st.text("abcdefXYZ0123456789!%+-_.", min_size=8, max_size=30)
    old, new = data.draw(plain.filter(str.isalnum) if writer in SIMPLE else PASSWORDS), data.draw(PASSWORDS)
    assume(
        not is_short_number_or_path(old) and describe_indirect_value(old) is None
    )  # a path such as `./key.json` is no secret
    text = write(old)
    part = next((part for part in find_secret_parts(text) if part.text == old), None)
    assert part is not None, text
    try:
        after = part.replace(new)
    except ArgumentValueError:
        assert writer in SIMPLE  # `$` and comments have no escape there
        return
    assert str(read(after)) == str(read(text)).replace(repr(old), repr(new))
    raw = text.encode()
    assert after.encode().startswith(raw[: part.begin])
    assert after.encode().endswith(raw[part.end :])
