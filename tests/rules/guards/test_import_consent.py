"""`import` and `migrate` overwrite a stored value, or edit an MCP file, only as the user has answered."""

import json
from types import SimpleNamespace

import pytest

from rules.local_team import Member

pytestmark = pytest.mark.external

OLD = "old3Vb8Nc5Xk1JwQ7"
NEW = "new7Hq2Zx9Lm4Rt6K"


@pytest.fixture
def ada(tmp_path):
    (tmp_path / "shop").mkdir()
    return Member(SimpleNamespace(root=tmp_path, directory=tmp_path / "shop", make_driver=None), "ada")


@pytest.mark.parametrize("command", ["import", "migrate"])
def test_only_yes_overwrites_a_stored_value(ada, command):
    file = ada.directory / ".env"
    file.write_text(f"API_TOKEN={OLD}\n")
    ada.fw("import --yes")
    file.write_text(f"API_TOKEN={NEW}\n")

    for answer, expected in (("n", OLD), ("y", NEW)):
        assert "Overwrite" in ada.answer(f"{command} --only API_TOKEN", answer).err
        assert ada.fw("get api-token --service local.shop").text.strip() == expected


def test_only_yes_moves_or_overwrites_the_token_of_an_mcp_server(ada, monkeypatch):
    monkeypatch.setattr("factorywager.migration.commands.import_steps.import_mcp.require_program", lambda: None)
    file = ada.directory / ".mcp.json"

    for token, options, question in ((OLD, "", "Move to"), (NEW, "--all", "Overwrite")):
        file.write_text(json.dumps({"mcpServers": {"shop": {"command": "serve", "env": {"API_TOKEN": token}}}}))
        assert question in ada.answer(f"import .mcp.json {options}", "n").err
        assert token in file.read_text()
        ada.answer(f"import .mcp.json {options}", "y")
        assert token not in file.read_text()


def test_only_the_chosen_variables_move_also_in_the_next_import(ada):
    file = ada.directory / ".env"
    file.write_text(f"REGION=north\nAPI_TOKEN={OLD}\nMAIL_TOKEN={NEW}\n")

    # The list has the two secrets first, and then the setting.
    assert ada.answer("import", "choose", "1 3").status == 0
    ada.fw("import --yes")
    assert [value for value in ("north", OLD, NEW) if value in file.read_text()] == [NEW]
    assert (ada.fw("get API_TOKEN").text.strip(), ada.fw("get REGION").text.strip()) == (OLD, "north")
