"""Documents of fields, in which names and marks stand beside the values; and documents as people write them."""

from collections.abc import Mapping

import pytest

from factorywager.errors import CorruptError
from factorywager.formats import registry
from factorywager.formats.classification import judge_found_value
from factorywager.formats.found import rewrite_values
from harness.command_line import CommandLine

REFERENCE = "fw://com.example/a"

# As `op item get --format json` prints an item, Enpass and Proton Pass export them (bitwarden/clients has importers),
# Postman an environment, and `terraform output -json` the outputs.
FIELDS = {
    "1Password's command": (
        "json",
        '{"title": "GitHub", "fields": ['
        '{"id": "username", "type": "STRING", "purpose": "USERNAME", "label": "username", "value": "zoe"},'
        '{"id": "password", "type": "CONCEALED", "purpose": "PASSWORD", "label": "password", "value": "hunter-21"},'
        '{"id": "x1", "type": "CONCEALED", "label": "spare", "value": "tok-77"}]}',
        {"fields[1].value": "hunter-21", "fields[2].value": "tok-77"},
    ),
    "Enpass": (
        "json",
        '{"items": [{"title": "GitHub", "fields": ['
        '{"label": "Username", "sensitive": 0, "type": "username", "uid": 10, "value": "zoe"},'
        '{"label": "Password", "sensitive": 1, "type": "password", "uid": 11, "value": "hunter-21"},'
        '{"label": "Answer", "sensitive": 1, "type": "text", "uid": 16, "value": "blue"}]}]}',
        {"items[0].fields[1].value": "hunter-21", "items[0].fields[2].value": "blue"},
    ),
    "Enpass, after a spreadsheet or a parser that makes a fraction of each number": (
        "json",
        '{"fields": [{"label": "Answer", "sensitive": 1.0, "type": "text", "value": "blue"},'
        '{"label": "Shown", "sensitive": 0.0, "type": "text", "value": "red"}]}',
        {"fields[0].value": "blue"},
    ),
    "Bitwarden, after the same": (
        "bitwarden",
        '{"items": [{"name": "GitHub", "fields": [{"name": "login", "type": 1.0, "value": "tok-77"},'
        '{"name": "old", "type": "1", "value": "tok-78"}, {"name": "url", "type": 10.0, "value": "red"}]}]}',
        {"GitHub.login.value": "tok-77", "GitHub.old.value": "tok-78"},
    ),
    "AWS's command, for a binary secret": (
        "json",
        '{"ARN": "arn:aws:secretsmanager:eu-west-1:1:secret:a-AbCdEf", "Name": "a", "SecretBinary": "aHVudGVyLTIx"}',
        {"SecretBinary": "hunter-21"},
    ),
    "Google's command": (
        "json",
        '{"name": "projects/1/secrets/a/versions/2", "payload": {"data": "fn5-aHVudGVyLTIxPz8_", "dataCrc32c": "1"}}',
        {"payload.data": "~~~hunter-21???"},
    ),
    "Oracle's command": (
        "json",
        '{"data": {"secret-bundle-content": {"content": "aHVudGVyLTIx", "content-type": "BASE64"}}}',
        {"data.secret-bundle-content.content": "hunter-21"},
    ),
    "Proton Pass": (
        "json",
        '{"items": [{"data": {"extraFields": ['
        '{"fieldName": "shown", "type": "text", "data": {"content": "a"}},'
        '{"fieldName": "spare", "type": "hidden", "data": {"content": "b"}}], "content": {"password": "hunter-21"}}}]}',
        {"items[0].data.extraFields[1].data.content": "b", "items[0].data.content.password": "hunter-21"},
    ),
    "Postman": (
        "json",
        '{"values": [{"key": "host", "value": "a", "type": "default"}, {"key": "x", "value": "b", "type": "secret"}]}',
        {"values[1].value": "b"},
    ),
    "Terraform": (
        "json",
        '{"one": {"sensitive": true, "type": "string", "value": "a"}, "two": {"sensitive": false, "value": "b"}}',
        {"one.value": "a"},
    ),
    "AWS's parameters": (
        "json",
        '{"Parameters": [{"Name": "/a/db", "Type": "SecureString", "Value": "a"},'
        ' {"Name": "/a/x", "Type": "String", "Value": "b"}]}',
        {"Parameters[0].Value": "a"},
    ),
    "Azure's command": (
        "json",
        '{"id": "https://x.vault.azure.net/secrets/db/12", "name": "db", "value": "a"}',
        {"value": "a"},
    ),
    "a name in another language": (
        "json",
        '[{"etiqueta": "Contraseña", "valor": 1, "value": "a"}, {"etiqueta": "Usuario", "value": "b"}]',
        {"[0].value": "a"},
    ),
    "YAML": (
        "yaml",
        "- {label: one, type: concealed, value: a}\n- {label: two, secure: yes, value: b}\n- {label: x, value: c}\n",
        {"[0].value": "a", "[1].value": "b"},
    ),
    "TOML": ("toml", '[[x]]\nlabel = "a"\nsensitive = true\nvalue = "b"\n[[x]]\nvalue = "c"\n', {"x[0].value": "b"}),
}


@pytest.mark.parametrize(("form", "text", "expected"), FIELDS.values(), ids=FIELDS)
def test_fields_marked_as_passwords_are_classified_as_secrets(
    form: str, text: str, expected: Mapping[str, str]
) -> None:
    found_values = registry.by_name(form).read(text.encode(), "any", {})
    assert {found.key: found.value for found in found_values if judge_found_value(found).suspicion} == expected


@pytest.mark.parametrize(
    "text",
    [
        '{\n  // for development\n  "a": "x//y", /* "b": "no" */ "b": ["/*", "*/",],\n}\n',
        '{"a": "x//y", "b": ["/*", "*/"]}',
        '\ufeff{"a": "x//y",\r\n"b": ["/*", "*/"\r\n, // last\r\n]}',
    ],
)
def test_json_comments_and_trailing_commas_are_accepted(text: str) -> None:
    form, raw = registry.by_name("json"), text.encode()
    found_values = form.read(raw, "appsettings.json", {})
    assert {found.key: found.value for found in found_values} == {"a": "x//y", "b[0]": "/*", "b[1]": "*/"}
    after = rewrite_values(raw, [(found, REFERENCE) for found in found_values])
    assert set(form.read_values(after, "appsettings.json", {}).values()) == {REFERENCE}
    assert after.decode().count("//") == text.count("//") - 1 + 3


@pytest.mark.parametrize(
    ("form", "text", "what"),
    [
        ("json", '{"a": "made-up" "b": 1}', "line 1: invalid JSON: missing comma"),
        ("json", "{'a': 'made-up'}", "expected a key in double quotes"),
        ("json", '{"a": made-up}', "a string without double quotes"),
        ("json", '{"a": "made-up}', "unclosed quote"),
        ("json", '{"a": "made\nup"}', "newline or tab inside a string"),
        ("json", '{"a": "C:\\made-up"}', "unescaped backslash"),
        ("json", '{"a": "made-up"}\n{"a": 2}', "line 2: invalid JSON: more than one document"),
        ("yaml", "a:\n\tb: made-up\n", "line 2: invalid YAML: indentation must use spaces"),
        ("yaml", "a: made-up: b\n", "string containing a colon"),
        ("yaml", "a: @made-up\n", "must be quoted"),
        ("yaml", 'a: "made-up\n', "unclosed quote"),
        ("json", '{"a": "made-up"\n', "unexpected end of file"),
        ("toml", 'a = "made-up\n', "line 1: invalid TOML: unclosed quote"),
        ("toml", "a = made-up\n", "line 1: invalid TOML: invalid value"),
        ("toml", 'made-up = "1"\nmade-up = "1"\n', "line 2: invalid TOML: "),
    ],
)
def test_parse_error_states_its_cause(form: str, text: str, what: str) -> None:
    with pytest.raises(CorruptError, match=what) as caught:
        registry.by_name(form).read(text.encode(), "any", {})
    assert caught.value.hint
    assert "made" not in f"{caught.value.message} {caught.value.hint}"


@pytest.mark.parametrize(
    ("file", "text", "hint"),
    [
        ("x.json", "```json\n{}\n```\n", "Markdown code fence"),
        ("x.yaml", "a: b\na:\u00a0b\n", "non-breaking space"),
        ("x.toml", "a\u00a0= 1\n", "non-breaking space"),
        ("x.json", "{\u201ca\u201d: 1}", "curly quotes"),
        ("x.toml", "\u200ba = 1\n", "an invisible character"),
        (".env", "A b\u00a0= made-up\n", "non-breaking space"),
        (".env", "DB_PASSWORD: made-up\n", "write NAME=VALUE"),
        (".env", "set -a\nA=1\n", "(format=shell)"),
    ],
)
def test_parse_error_hints_at_paste_artifacts_such_as_code_fences(file: str, text: str, hint: str) -> None:
    with pytest.raises(CorruptError) as caught:
        registry.recognize(file).read(text.encode(), file, {})  # type: ignore[union-attr]
    assert hint in (caught.value.hint or "")


def test_login_in_a_list_is_named_after_its_title_or_site(command: CommandLine) -> None:
    item = '{{"title": "{}", "fields": [{{"type": "CONCEALED", "label": "password", "value": "{}"}}]}}'
    items = [item.format("GitHub", "pw-1"), item.format("Git Lab", "pw-2"), item.format("GitHub", "pw-3")]
    site = '{"urls": ["https://shop.example/x"], "login": "zoe", "password": "pw-4"}'
    file = command.directory / "export.json"
    file.write_text(f"[{', '.join([*items, site])}]")
    done = command.fw("migrate --secrets --service com.example.a --json", file.name)
    names = {each["variable"]: each["name"] for each in done.json()["entries"]}
    assert names == {
        "[0].fields[0].value": "github[0].password",
        "[1].fields[0].value": "git lab.password",
        "[2].fields[0].value": "github[1].password",
        "[3].password": "shop.example.password",
    }
    command.fw("set --service com.example.b [3].password", stdin="pw-4")
    done = command.fw("migrate --secrets --service com.example.b --json", file.name)
    outcomes = {each["name"]: each["outcome"] for each in done.json()["entries"]}
    assert outcomes["[3].password"] == "unchanged", "an entry of an earlier version stays the one of its value"


def test_user_specified_field_is_classified_as_a_secret() -> None:
    form = registry.with_secret_fields(registry.by_name("json"), ["Llave"])
    found_values = form.read(b'{"a": {"llave": "x"}, "b": "y"}', "any", {})
    assert [found.key for found in found_values if judge_found_value(found).suspicion] == ["a.llave"]
    with pytest.raises(CorruptError, match="column or field was not found"):
        form.read(b'{"a": "x"}', "any", {})
