"""A list of names and values is imported by name, and `import` says if nothing loads a file."""

from __future__ import annotations

import json

import pytest

from .workshop import read, write

pytestmark = pytest.mark.external

FIRST = {"DB_PASSWORD": "dev-db-Zx81kQm2", "MAIL_TOKEN": "dev-mail-Hq72mVx0"}
SECOND = {"AUTH_SECRET": "new-auth-Tq5Zm8Vb", "DB_PASSWORD": "new-db-Wd4Hs8Dq", "MAIL_TOKEN": "new-mail-Nc6Xk1Lp"}
FORMS = {
    "azure.json": lambda pairs: json.dumps([{"name": name, "value": text} for name, text in pairs]),
    "infisical.json": lambda pairs: json.dumps([{"key": name, "value": text} for name, text in pairs]),
    "docker.json": lambda pairs: json.dumps({"Env": [f"{name}={text}" for name, text in pairs]}),
    "pod.yaml": lambda pairs: "env:\n" + "".join(f"- name: {name}\n  value: {text}\n" for name, text in pairs),
}


def import_list(shop, values, line="import", name="azure.json", status=0):
    write(shop, {name: FORMS[name](values.items() if isinstance(values, dict) else values)})
    shop.fw(f"{line} {name}", status)


def read_variables(shop):
    return shop.read_json("export --secrets")


def declare_positions(shop, **positions):
    """Leave what releases up to 1.6.0 did."""
    tables = "".join(f'[secrets.{name}]\nname = "[{at}].value"\n' for name, at in positions.items())
    write(shop, {"factorywager.toml": f'[project]\nname = "shop"\nservice = "local.shop"\n{tables}'})
    for at, value in enumerate(FIRST.values()):
        shop.store(f"[{at}].value", value)


@pytest.mark.parametrize("name", FORMS)
def test_a_second_list_does_not_shift_the_values(shop, name):
    import_list(shop, FIRST, name=name)
    assert sorted(shop.read_store()) == ["db-password", "mail-token"]
    import_list(shop, SECOND, "import --force", name)
    assert read_variables(shop) == SECOND


def test_entries_that_were_stored_by_position_keep_their_variables(shop):
    declare_positions(shop, DB_PASSWORD=0, MAIL_TOKEN=1)
    assert read_variables(shop) == FIRST
    import_list(shop, SECOND, "import --force")
    assert read_variables(shop) == SECOND
    import_list(shop, reversed(FIRST.items()), "secret migrate --force")
    assert read_variables(shop) == SECOND | FIRST


def test_two_variables_with_one_position_are_rejected(shop):
    declare_positions(shop, AUTH_SECRET=0, DB_PASSWORD=0, MAIL_TOKEN=1)
    import_list(shop, list(SECOND.items())[:2], "import --force", status=12)
    assert list(shop.read_store().values()) == list(FIRST.values())


def test_a_name_that_repeats_loses_no_value(shop):
    import_list(shop, [("DB_PASSWORD", text) for text in FIRST.values()])
    assert shop.read_store() == {"db-password": FIRST["DB_PASSWORD"], "[1].value": FIRST["MAIL_TOKEN"]}


@pytest.mark.parametrize("option", ["--only MAIL_TOKEN", "--except DB_PASSWORD"])
def test_an_element_is_selected_by_its_name(shop, option):
    import_list(shop, FIRST, f"import {option}")
    assert list(shop.read_store()) == ["mail-token"]


def test_a_profiles_new_variable_is_required_only_there(shop):
    import_list(shop, FIRST)
    shop.append("factorywager.toml", "\n[profiles.production]\n")
    import_list(shop, SECOND, "import --profile production")
    assert (read_variables(shop), shop.read_json("export --secrets --profile production")) == (FIRST, SECOND)


def test_migrate_alone_still_stores_by_position(shop):
    import_list(shop, FIRST, "secret migrate --service local.shop")
    assert list(shop.read_store()) == ["[0].value", "[1].value"]


def test_a_dry_run_warns_of_a_file_that_nothing_loads(shop):
    files = {".env": "API_TOKEN=tok4Hq8Zr2Lx9Vb3\n", "functions/.env": "STRIPE_KEY=sk_test_4Hq8Zr2Lx9Vb3Nc6Kd1Tw7Yp\n"}
    write(shop, files | {"package.json": '{"dependencies": {"next": "15"}}', "functions/package.json": "{}"})
    assert "nothing that loads functions/.env. " in shop.fw("import --dry-run")
    assert "nothing that loads" not in shop.fw("import .env")
    assert read(shop, "functions/.env") == files["functions/.env"]
