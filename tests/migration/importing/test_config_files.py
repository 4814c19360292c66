"""`import --undo --all FILE` for the files that `migrate --replace` has changed, in any format."""

import pytest

from .workshop import SECRET, read, write

NEW = "n3w \"pass' $word;8Hq"


@pytest.mark.parametrize("has_record", [True, False])
@pytest.mark.parametrize(
    ("name", "text", "entry"),
    [
        ("config.json", '{"db": {"password": "%s"}}\n', "db.password"),
        ("config.yaml", "db:\r\n  password: %s  # staging\r\n", "db.password"),
        ("config.toml", '[db]\npassword = "%s"\n', "db.password"),
        ("config.fish", "set -gx DB_PASSWORD %s\n", "db-password"),
        (".bashrc", "if true; then\n  export DB_PASSWORD=%s\nfi\n", "db-password"),
    ],
)
def test_undo_all_writes_the_currently_stored_value_into_a_migrated_config_file(command, name, text, entry, has_record):
    write(command, {name: text % SECRET})
    command.fw("migrate --replace --service app.example", name)
    command.fw("set --service app.example", entry, stdin=NEW)
    if not has_record:
        command.fw("migrate --forget --all")
    command.fw("import --undo --all", name)
    head, _, tail = text.partition("%s")
    assert read(command, name).startswith(head.rstrip('"'))
    assert read(command, name).endswith(tail.lstrip('"'))
    command.fw("migrate --service copy.example", name)
    assert command.fw("get --service copy.example", entry).text == f"{NEW}\n"


def test_undo_all_reports_and_keeps_a_reference_without_a_value(command):
    write(command, {"config.json": '{"password": "fw://app.example/gone"}'})
    done = command.fw("import --undo --all config.json", status=20)
    assert "password" in done.err + done.text
    assert "fw://app.example/gone" in read(command, "config.json")


def test_undo_all_does_not_write_another_projects_secret_into_a_config_file(command):
    command.fw("set --service app.example token", stdin=SECRET)
    manifest = '[project]\nname = "clone"\n'
    write(command, {"factorywager.toml": manifest, "config.json": '{"password": "fw://app.example/token"}'})
    command.fw("import --undo --all config.json", status=20)
    assert SECRET not in read(command, "config.json")
