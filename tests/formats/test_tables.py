"""Tables as password managers, browsers, spreadsheets and people write them: one column with passwords is enough."""

from collections.abc import Mapping

import pytest

from factorywager.errors import CorruptError
from factorywager.formats import registry
from factorywager.formats.classification import judge_found_value
from factorywager.formats.found import FoundValue, rewrite_values
from harness.command_line import CommandLine

REFERENCE = "fw://com.example/a"

# Columns as the exporters' own code and the importers of bitwarden/clients (libs/importer) have them.
TABLES = {
    "NordPass": (
        "name,url,additional_urls,username,password,note,cardholdername,cardnumber,cvc,pin,expirydate,zipcode,folder,"
        "full_name,phone_number,email,address1,address2,city,country,state,type,custom_fields\n"
        "GitHub,https://github.example,,zoe,hunter-21,,,,,,,,,,,,,,,,,password,\n",
        {"GitHub.password": "hunter-21"},
    ),
    "Firefox": (
        '"url","username","password","httpRealm","formActionOrigin","guid","timeCreated","timeLastUsed",'
        '"timePasswordChanged"\n"https://git.example.org/login","zoe","hunter-21",,"https://git.example.org","{0a}","1","1","1"\n'
        '"https://shop.example.com:8443","zoe","hunter-22",,"https://shop.example.com","{0b}","1","1","1"\n',
        {'"git.example.org".password': "hunter-21", '"shop.example.com:8443".password': "hunter-22"},
    ),
    "Chrome": (
        "name,url,username,password,note\ngithub.example,https://github.example/,zoe,hunter-21,\n"
        ",android://N2H9MndUUUt3Jg==@com.example.app/,zoe,hunter-22,\n",
        {'"github.example".password': "hunter-21", '"com.example.app".password': "hunter-22"},
    ),
    "an older Chrome": (
        "origin_url,action_url,username_element,username_value,password_element,password_value,submit_element,"
        "signon_realm,preferred,date_created\nhttps://a.example/,https://a.example/s,login,zoe,pass,hunter-21,,x,1,13\n",
        {'"a.example".password_value': "hunter-21"},
    ),
    "Encryptr": (
        "Entry Type,Label,Notes,Text,Username,Password,Site URL,Name on card,Card Number,CVV,Expiry\n"
        "Password,GitHub,,,zoe,hunter-21,https://github.example,,,,\n",
        {"GitHub.Password": "hunter-21"},
    ),
    "KeePass, with one more column": (
        '"Account","Login Name","Password","Web Site","Comments","Mine"\n"GitHub","zoe","hunter-21","","","x"\n',
        {"GitHub.Password": "hunter-21", "GitHub.Mine": "x"},
    ),
    "1Password 7, which writes a backslash before quotes": (
        'Title,Password,Tags\n"a","b \\"c\\"","{(\n    \\"Starter Kit\\"\n)}"\n',
        {"a.Password": 'b "c"'},
    ),
    "Enpass, without a first line": (
        '"GitHub","Username","zoe","*Password","hunter-21","Website","https://a.example","*Security answer","blue"\n'
        '"Shop","Username","zoe","*Password","hunter-22","Website","","*Security answer","","a note"\n',
        {
            "GitHub.Password": "hunter-21",
            'GitHub."Security answer"': "blue",
            "Shop.Password": "hunter-22",
            "Shop.note": "a note",
        },
    ),
    "Enpass, with a first line": (
        '"Title","Field","Value","Field","Value",".........","Note"\n"GitHub","Username","zoe","Password","hunter-21",""\n',
        {"GitHub.Password": "hunter-21"},
    ),
    "Zoho, with the login in one field": (
        '"Password Name","Password URL","SecretData","CustomData","Folder Name"\n'
        '"GitHub","https://github.example","SecretType:Web Account\nUser Name:zoe\nPassword:a:""b""\n","","x"\n',
        {"GitHub.SecretData.Password": 'a:"b"'},
    ),
    "LastPass, saved from its page": (
        "url,username,password,totp,extra,name,grouping,fav\n"
        "https://a.example/?b=1&amp;c=2,zoe,Sup3r&amp;Sec,,,GitHub,x,0\n",
        {"GitHub.password": "Sup3r&Sec"},
    ),
    "LastPass": (
        "url,username,password,totp,extra,name,grouping,fav\nhttps://a.example/?b=1&c=2,zoe,Sup3r&amp;Sec,,,GitHub,x,0\n",
        {"GitHub.password": "Sup3r&amp;Sec"},
    ),
    "Bitwarden, whose own fields are lines": (
        "folder,favorite,type,name,notes,fields,reprompt,login_uri,login_username,login_password,login_totp\n"
        ',,login,GitHub,,"PIN: 9876\nRoom: 5",0,https://a.example,zoe,hunter-21,\n',
        {"GitHub.fields.PIN": "9876", "GitHub.fields.Room": "5", "GitHub.login_password": "hunter-21"},
    ),
    "AWS's keys": (
        "Access key ID,Secret access key\nAKIAIOSFODNN7EXAMPLE,wJalrXUtnFEMI/K7MDENG/bPxRfiCYzEXAMPLEKE\n",
        {
            '[0]."Access key ID"': "AKIAIOSFODNN7EXAMPLE",
            '[0]."Secret access key"': "wJalrXUtnFEMI/K7MDENG/bPxRfiCYzEXAMPLEKE",
        },
    ),
    "Password Safe": (
        "Group/Title\tUsername\tPassword\tURL\tCreated Time\nwork.GitHub\tzoe\thunter-21\thttps://a.example\t\n",
        {'"work.GitHub".Password': "hunter-21"},
    ),
    "people's": (
        "Website,Email,Password,Phone,2FA,Recovery codes\ngithub.example,zoe@a.example,hunter-21,5,yes,\n",
        {'"github.example".Password': "hunter-21", '"github.example".Phone': "5"},
    ),
    "French": ("Nom,Identifiant,Mot de passe,Site\na,b,c,d\n", {'a."Mot de passe"': "c"}),
    "Spanish": ("Nombre;Usuario;Contraseña\na;b;c\n", {'a."Contraseña"': "c"}),
    "Dutch": ("Titel;Gebruikersnaam;Account;URL;Wachtwoord;Verloopt op\na;b;c;;d;\n", {"a.Wachtwoord": "d"}),
    "Japanese": ("サイト名,ユーザー名,パスワード\na,b,c\n", {'a."パスワード"': "c"}),
    "a space after each separator": (
        'name, password\nGitHub, hunter-21\nGitLab, "hunter,22"\n',
        {"GitHub.password": "hunter-21", "GitLab.password": "hunter,22"},
    ),
    "a space before a quote": ('name,password\nGitLab, "hunter,22"\n', {"GitLab.password": "hunter,22"}),
    "Excel's first line": ("sep=;\r\nname;password\r\na;b,c\r\n", {"a.password": "b,c"}),
    "a title above a list that was typed": ("Ours\n\nname, password\na, b\n", {"a.password": "b"}),
    "a title": ("Our passwords\n\nname,password\na,b\n", {"a.password": "b"}),
}


@pytest.mark.parametrize("empty", ["   \n", ",,\n"])
def test_blank_rows_are_skipped(empty: str) -> None:
    text = f"name,password,note\nGitHub,hunter-21,\n{empty},hunter-22,\n{empty}"
    values = registry.by_name("csv").read_values(text.encode(), "a.csv", {})
    assert {key: value for key, value in values.items() if not key.endswith("note")} == {
        "GitHub.password": "hunter-21",
        "[1].password": "hunter-22",
    }


def secrets(found_values: list[FoundValue]) -> dict[str, str]:
    return {found.key: found.value for found in found_values if judge_found_value(found).suspicion}


@pytest.mark.parametrize(("text", "expected"), TABLES.values(), ids=TABLES)
@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig", "utf-16"])
def test_csv_with_a_password_column_is_read_and_rewritten_in_any_layout_and_encoding(
    text: str, expected: Mapping[str, str], encoding: str
) -> None:
    raw = text.encode(encoding)
    found_values = registry.by_name("csv").read(raw, "a.csv", {})
    assert secrets(found_values) == expected
    taken = [found for found in found_values if found.key in expected]
    after = registry.by_name("csv").read_values(rewrite_values(raw, [(each, REFERENCE) for each in taken]), "a.csv", {})
    assert {key: after[key] for key in expected} == dict.fromkeys(expected, REFERENCE)
    assert {key: value for key, value in after.items() if key not in expected} == {
        found.key: found.value for found in found_values if found.key not in expected
    }


@pytest.mark.parametrize(
    ("columns", "text", "expected"),
    [
        (["llave"], "Sitio,Llave\na,hunter\n", {"a.Llave": "hunter"}),
        (["2"], "github,hunter\nshop,x\n", {"github.password": "hunter", "shop.password": "x"}),
        # Keeper's. Without a header, only the cells before the password are metadata.
        (
            ["4"],
            '"x","y","zoe","pw","https://a.example/","a note",""\n',
            {'"a.example".password': "pw", '"a.example"[5]': "a note"},
        ),
    ],
)
def test_user_specified_column_is_read_as_secrets(columns: list[str], text: str, expected: Mapping[str, str]) -> None:
    form = registry.with_secret_fields(registry.by_name("csv"), columns)
    assert secrets(form.read(text.encode(), "a.csv", {})) == expected
    assert registry.by_name(form.name).read_values(text.encode(), "a.csv", {}).items() >= expected.items()


@pytest.mark.parametrize(
    ("text", "what"),
    [
        ("github,hunter2\nnpm,x\n", "no header row found"),
        ("General,General,Konto\nname,user,password\na,b,c\n", "above the header row"),
        ('name,password\na,"b\n', "invalid CSV"),
    ],
)
def test_invalid_csv_error_states_the_cause_and_has_a_hint(text: str, what: str) -> None:
    with pytest.raises(CorruptError, match=what) as caught:
        registry.by_name("csv").read(text.encode(), "a.csv", {})
    assert caught.value.hint


def test_migrate_column_option_selects_the_password_column(command: CommandLine) -> None:
    file = command.directory / "list.csv"
    file.write_text("Sitio,Llave\nGitHub,hunter-21\n")
    refused = command.fw("migrate --secrets list.csv", status=14)
    assert "--column NAME" in refused.err
    wrong = command.fw("migrate --secrets list.csv --column Clave", status=14)
    assert "column not found: clave" in wrong.err
    done = command.fw("migrate --secrets --replace list.csv --column Llave --json")
    document = done.json()
    assert [(each["variable"], each["looks_like"]) for each in document["entries"]] == [
        ("GitHub.Llave", "the file's format")
    ]
    assert document["files"][0]["format"] == "csv"
    assert "hunter" not in file.read_text()
    file.write_text(file.read_text() + "Shop,other\n")
    command.fw("migrate --undo list.csv")
    assert file.read_text() == "Sitio,Llave\nGitHub,hunter-21\nShop,other\n"
