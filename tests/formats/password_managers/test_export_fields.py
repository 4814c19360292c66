"""`fw secret migrate` of exports: the names and values of their fields, and the report of what stays."""

import io
import json
import zipfile

import pytest

from factorywager.formats import csv, registry
from factorywager.formats.classification import judge_found_value
from factorywager.formats.found import FoundValue, rewrite_values
from factorywager.formats.password_managers import onepassword
from harness.command_line import CommandLine

BROWSER = "name,url,username,password,note\n"
ROBOFORM = "Name,Url,MatchUrl,Login,Pwd,Note,Folder,RfFieldsV2\n"
SEED = "JBSWY3DPEHPK3PXP"


def _read_secrets(text: str, form: str = "csv") -> dict[str, FoundValue]:
    found_values = registry.by_name(form).read(text.encode(), "export", {})
    return {found.title or found.key: found for found in found_values if judge_found_value(found).suspicion}


def _read_values(text: str, form: str = "csv") -> dict[str, str]:
    return {name: found.value for name, found in _read_secrets(text, form).items()}


def test_note_with_a_pin_line_is_stored_whole(command: CommandLine) -> None:
    (command.directory / "p.csv").write_text(BROWSER + 'Bank,,ann,pw-1,"PIN: 48213\nFirst pet: Rex"\n', newline="")
    command.fw("secret migrate p.csv --secrets")
    assert command.fw("get bank.note").text == "PIN: 48213\nFirst pet: Rex\n"


def test_note_never_names_its_row() -> None:
    text = "note,username,password\nhttps://a.example/share/x,ann,pw-1\n"
    assert _read_values(text) == {"ann.note": "https://a.example/share/x", "ann.password": "pw-1"}


@pytest.mark.parametrize(
    ("written", "password"), [("'@home-4711", "@home-4711"), ("''a", "'a"), ("'a", "'a"), ("a'@", "a'@")]
)
def test_roboform_escape_is_removed_from_a_password(written: str, password: str) -> None:
    assert _read_values(f"{ROBOFORM}Bank,,,ann,{written},,\n") == {"Bank.Pwd": password}


def test_leading_quote_is_kept_in_other_exports() -> None:
    assert _read_values(f"{BROWSER}Bank,,ann,'@home,\n") == {"Bank.password": "'@home"}


def test_roboform_field_is_named_after_its_label_and_rewritten_with_its_escape() -> None:
    text = f'{ROBOFORM}Bank,,,ann,,,,"User ID$,,,txt,ann","TOTP KEY$,,,txt,{SEED}"\n'
    assert _read_values(text) == {'Bank.fields."TOTP KEY"': SEED}
    (found,) = _read_secrets(text).values()
    rewritten = rewrite_values(text.encode(), [(found, "'@a,b")]).decode()
    assert _read_values(rewritten) == {'Bank.fields."TOTP KEY"': "'@a,b"}


def test_custom_field_in_json_is_named_after_its_item_and_renames_no_other_secret() -> None:
    first = {"title": "Bank", "custom_fields": {"Pet": "Rex"}}
    fields = {"Pet": "Tom"}
    second = {"title": "Bank", "login_url": "https://a.example", "password": "pw-1", "custom_fields": fields}
    assert _read_values(json.dumps({"records": [first, second]}), "json") == {
        "Bank[1].Pet": "Rex",
        "Bank.password": "pw-1",
        "Bank.Pet": "Tom",
    }


def test_secret_that_is_recognizable_in_any_json_keeps_its_key_as_its_name() -> None:
    record = {"title": "Bank", "$type": "login", "uid": 1, "password": "pw-1"}
    assert _read_values(json.dumps({"records": [record]}), "json") == {"records[0].password": "pw-1"}


@pytest.mark.parametrize(
    "config",
    [
        {"servers": [{"name": "db", "url": "https://a.example", "password": "pw-1", "pool": "small"}]},
        [{"name": "db", "url": "https://a.example", "password": "${DB_PASSWORD}", "pool": "small"}],
        [{"name": "db", "url": "https://a.example", "password": "pw-1", "pool": "small"}],
        {"databases": [{"name": "db", "password": "pw-1", "extra": {"pool": "small"}}]},
        [{"name": "Ann", "password": "pw-1", "favorite": "tea", "department": "Sales"}],
        {"records": [{"name": "Ann", "password": "pw-1", "image": "https://a.example/a.png"}]},
    ],
)
def test_settings_beside_a_login_in_a_configuration_are_not_secrets(config: object) -> None:
    assert set(_read_values(json.dumps(config), "json").values()) <= {"pw-1"}


@pytest.mark.parametrize(
    "text",
    [
        "id,password,plan\n1,pw-1,gold\n",
        "name,email,password,department\nAnn,a@a.example,pw-1,Sales\n",
        "id,username,password,website,first_name\n1,ann,pw-1,https://a.example,Ann\n",
    ],
)
def test_other_columns_of_a_list_of_users_are_not_secrets(text: str) -> None:
    assert list(_read_values(text).values()) == ["pw-1"]


@pytest.mark.parametrize("header", ["username,url,password,pet", "name,url,password,phone", "id,title,password,pet"])
def test_export_with_one_sign_of_a_list_of_users_keeps_its_other_fields(header: str) -> None:
    assert list(_read_values(f"{header}\nann,bank,pw-1,Rex\n").values()) == ["pw-1", "Rex"]


def test_note_in_a_list_of_users_is_a_secret() -> None:
    assert list(_read_values("id,password,notes\n1,pw-1,Rex\n").values()) == ["pw-1", "Rex"]


def test_chosen_column_of_a_table_without_logins_is_its_only_secret() -> None:
    found_values = csv.read(b"name,code,owner\nshop,pw-1,Ann\n", "a.csv", {}, ["code"])
    assert [found.value for found in found_values if judge_found_value(found).suspicion] == ["pw-1"]


def test_large_attachment_in_json_must_stay() -> None:
    item = {"title": "Bank", "template_type": "note", "attachments": [{"name": "a.pdf", "data": "QUJD" * 20_000}]}
    (found,) = _read_secrets(json.dumps({"items": [item]}), "json").values()
    assert judge_found_value(found).must_stay


def test_each_secret_that_stays_is_named_with_status_20(command: CommandLine) -> None:
    items = [{"name": f"Old{n}", "deletedDate": "2024", "login": {"password": "pw-1"}} for n in range(12)]
    (command.directory / "bitwarden.json").write_text(json.dumps({"encrypted": False, "items": items}))
    done = command.fw("secret migrate bitwarden.json --secrets", status=20)
    assert [n for n in range(12) if f"Old{n}.login.password" not in done.err] == []


def test_each_unselected_secret_is_named(command: CommandLine) -> None:
    (command.directory / "p.csv").write_text(BROWSER + "".join(f"Site{n},,,pw-{n},\n" for n in range(12)))
    done = command.fw("secret migrate p.csv --only Site0.password")
    assert [n for n in range(1, 12) if f"Site{n}.password" not in done.err] == []


def test_list_of_settings_counts_only_the_fields_that_it_has_named(command: CommandLine) -> None:
    servers = [{"host": "a", "token": "pw-48213"} for _ in range(10)]
    (command.directory / "a.json").write_text(json.dumps({"servers": servers, "pet": "Rex"}))
    assert "servers[7].host, pet and 2 more: not secret" in command.fw("secret migrate a.json --secrets").err


@pytest.mark.parametrize("file", ["p.csv", "bitwarden.json", "p.json", "p.toml"])
def test_each_item_without_a_secret_is_named(command: CommandLine, file: str) -> None:
    logins = [
        {"name": f"Site{n}", "url": "https://a.example", "username": "ann", "password": "pw-1" * (n < 10), "note": ""}
        for n in range(20)
    ]
    items = [
        {"name": login["name"], "login": {key: login[key] for key in ("username", "password")}} for login in logins
    ]
    texts = {
        "p.csv": BROWSER + "".join(",".join(login.values()) + "\n" for login in logins),
        "bitwarden.json": json.dumps({"encrypted": False, "items": items}),
        "p.json": json.dumps({"logins": logins}),
        "p.toml": "".join("[[logins]]\n" + "".join(f'{key} = "{login[key]}"\n' for key in login) for login in logins),
    }
    (command.directory / file).write_text(texts[file])
    names = ", ".join(f"Site{n}" for n in range(10, 20))
    assert f"Skipped every field of {names}: no secret found." in command.fw("secret migrate --secrets", file).err


def test_identity_keeps_its_email_address_and_the_names_of_numbered_columns() -> None:
    table = "name,username,password,email,address1,type\nMe,,,a@b.example,Street 1,identity\n"
    values = _read_values(f"{table}Shop,ann,pw-1,a@b.example,,password\n")
    filled = {name: value for name, value in values.items() if value}
    assert filled == {"Me.email": "a@b.example", "Me.address1": "Street 1", "Shop.password": "pw-1"}


def test_identity_in_json_keeps_its_email_address() -> None:
    items = [{"name": "Me", "type": 4, "identity": {"email": "a@b.example"}}]
    assert _read_values(json.dumps({"items": items}), "bitwarden") == {"Me.identity.email": "a@b.example"}


@pytest.mark.parametrize(("category", "is_stored"), [("004", True), ("001", False)])
def test_identity_of_1password_keeps_its_email_address(category: str, is_stored: bool) -> None:
    details = {"sections": [{"fields": [{"title": "email", "value": {"string": "a@b.example"}}]}]}
    item = {"categoryUuid": category, "overview": {"title": "Me"}, "details": details}
    stream = io.BytesIO()
    with zipfile.ZipFile(stream, "w") as archive:
        archive.writestr("export.data", json.dumps({"accounts": [{"vaults": [{"items": [item]}]}]}))
    (found,) = onepassword.read(stream.getvalue(), "a.1pux", {})
    assert (found.item, found.is_exported) == ("Me", is_stored)


def test_fields_whose_labels_differ_only_in_case_are_both_stored(command: CommandLine) -> None:
    (command.directory / "p.csv").write_text("name,password,Code,code\nbank,pw-1,first,second\n")
    command.fw("secret migrate p.csv --secrets")
    assert [command.fw("get", name).text for name in ("bank.code", "bank.code[1]")] == ["first\n", "second\n"]
