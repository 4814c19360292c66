"""Whose value a variable has, by all that it is built from, and so whether a push sends it. The host is in memory."""

from __future__ import annotations

from pathlib import Path

import pytest

from factorywager.errors import SecretReleasedError
from factorywager.project import local_values, variable_inputs
from factorywager.project.dotenv.layout import DotenvLayout

from .memory_host import DEVELOPMENT, DOTENV, MemoryShop

PLAIN = "made-up-4f7d2b9c1a6e"
FILE = '[sources.file]\nkind = "file"\npath = "{}"\n'
SHELL = '{ chain = ["env", "store"] }'


@pytest.fixture
def shop(tmp_path, monkeypatch, capfd):
    shop = MemoryShop(tmp_path, monkeypatch, capfd)
    shop.store(own="own")
    shop.store(DEVELOPMENT, dev="dev")
    return shop


def write_project(shop, secrets="", production="", development="", tables=""):
    shop.declare(f"OWN = {{}}\nDEV = {{}}\n{secrets}", DOTENV + tables)
    Path(".env").write_text(f"{development}\n")
    Path(".env.production").write_text(f"{production}\n")


@pytest.mark.parametrize(
    ("secrets", "production", "development", "sent"),
    [
        ('X = { compose = "a:${OWN}" }', "", "", "a:own"),
        ("", "X=a:${OWN}", "", "a:own"),
        ("", "", "X=a:${OWN}", "a:own"),
        ("X = {}", "X=a:${OWN}", "", "a:own"),
        ("", "PART=a:${OWN}\nX=${PART}@b", "", "a:own@b"),
        ("", "HOST=live\nX=${OWN}@${HOST}", "HOST=local", "own@live"),
        ('HOST = { secret = false, default = "b" }\nX = { compose = "${OWN}@${HOST}" }', "", "", "own@b"),
        ("MORE = { required = false }", "X=${OWN}:${MORE:-none}", "", "own:none"),
        ("MORE = {}", "MORE=\nX=${OWN}:${MORE}", "", "own:"),
        ("", "API_TOKEN=changeme\nX=${OWN}:${API_TOKEN}", "", "own:changeme"),
        ("", "X=plain", "", None),
        ("", "X=${HOST}", "HOST=local", None),
    ],
)
def test_a_value_with_only_the_profiles_own_secrets_is_sent(shop, secrets, production, development, sent):
    write_project(shop, secrets, production, development)
    shop.push(status=None)
    assert shop.host.get("X") == sent


@pytest.mark.parametrize(
    ("secrets", "production", "development", "reason", "status"),
    [
        ('X = { compose = "a:${DEV}" }', "", "", "inherited", 0),
        ('X = { compose = "${OWN}:${DEV}" }', "", "", "inherited", 22),
        ("", "X=a:${DEV}", "", "inherited", 22),
        ("", "", "X=a:${DEV}", "inherited", 0),
        ("X = {}", "", "HOST=local\nX=http://${HOST}", "inherited", 0),
        ('X = { default = "sample" }', "", "", "missing", 0),
        ("X = {}", f"X={PLAIN}", "", "dotenv", 22),
        ("X = {}", f"X={PLAIN}$word", "", "dotenv", 22),
        ("X = {}", f"X={PLAIN}$X", "", "dotenv", 22),
        ("X = {}", "", f"X={PLAIN}", "dotenv", 0),
        ("X = {}", "X=changeme", "", "inherited", 22),
        ('X = { name = "own" }', f"X={PLAIN}", "", "dotenv", 22),
        ("X = {}", "## X=fw://local.shop/production/x", "", "dotenv", 22),
        ("", f"API_TOKEN={PLAIN}\nX=${{OWN}}:${{API_TOKEN}}", "", "dotenv", 22),
        ("", "X=${NOWHERE:-${OWN}}x\nNOWHERE=", "", "dotenv", 22),
        ("", "X=${OWN}@${NOWHERE}", "", "missing", 22),
        ("MORE = {}", "# MORE=fw://local.shop/production/more\nX=a:${MORE}", "", "missing", 22),
        ("MORE = { required = false }", "X=a:${MORE}", "", "missing", 0),
        ("MORE = { required = false }", "X=${OWN}:${MORE}", "", "missing", 22),
        ("X = {}", "", "", "missing", 0),
        ("X = {}", "# X=fw://local.shop/production/x", "", "missing", 22),
        ("X = { required = false }", "# X=fw://local.shop/production/x", "", "missing", 0),
        ('X = { required = ["production"] }', "", "", "missing", 22),
        ('MORE = { deliver = "never" }', "X=${OWN}:${MORE}", "", "withheld", 0),
        ('MORE = { deliver = "get" }\nX = {}', "X=${OWN}:${MORE}", "", "withheld", 0),
    ],
)
def test_any_other_value_is_skipped_and_fails_if_it_is_needed(shop, secrets, production, development, reason, status):
    write_project(shop, secrets, production, development)
    assert (shop.push("", status)["X"], shop.host) == (reason, {"OWN": "own"})


@pytest.mark.parametrize(("name", "status"), [("own", 22), ("dev", 0)])
def test_a_sample_line_fails_the_push_only_if_it_hides_a_value(shop, monkeypatch, name, status):
    write_project(shop, f'X = {{ name = "{name}" }}', "X=changeme")
    monkeypatch.setattr(DotenvLayout, "is_set_up", True)
    assert (shop.push("", status)["X"], shop.host) == ("dotenv", {"OWN": "own"})


@pytest.mark.parametrize("line", [f"X={PLAIN}", "X=a:${OWN}:${MORE}"])
def test_a_plaintext_or_withheld_part_is_not_sent_even_if_named(shop, monkeypatch, line):
    write_project(shop, f'X = {SHELL}\nMORE = {{ deliver = "never" }}', line)
    shop.store(more="m")
    monkeypatch.setenv("X", "shell")
    shop.push("--only X --force", 2 if "MORE" in line else 22)
    assert shop.host == {}


@pytest.mark.parametrize(("path", "action"), [("shared.env", "inherited"), ("{profile}.env", "add")])
def test_a_file_that_development_reads_too_is_inherited(shop, path, action):
    write_project(shop, 'X = { chain = ["file"] }', tables=FILE.format(path))
    Path(path.format(profile="production")).write_text("X=from-file\n")
    assert shop.push()["X"] == action


def test_a_scope_has_a_line_only_with_all_of_its_secrets(shop):
    lines = f"BOTH=${{OWN}}:${{MORE}}\nONE=a:${{OWN}}\nAPI_TOKEN={PLAIN}"
    write_project(shop, 'MORE = {}\nX = { compose = "a:${OWN}" }', lines, tables='[scopes]\nweb = ["OWN"]\n')
    shop.store(more="m")
    shop.push("--scope typo", 2)
    assert shop.push("--scope web") == {"OWN": "add", "ONE": "add"}


def test_a_default_in_a_line_does_not_hide_a_locked_or_bad_part(shop):
    write_project(shop, 'COUNT = { type = "int" }', "X=${OWN}:${COUNT:-0}")
    shop.store(count="many")
    shop.push("--only X", 14)
    shop.protect(count="7")
    shop.push("--only X")
    assert shop.host == {"X": "own:7"}
    shop.protect(count="8")
    assert (shop.push("--only X"), shop.push("--only X")) == ({"X": "update"}, {"X": "unchanged"})


def test_a_part_from_the_shell_is_sent_only_if_named(shop, monkeypatch):
    write_project(shop, f'KEY = {SHELL}\nHOST = {{ secret = false }}\nX = {{ compose = "${{KEY}}@${{HOST}}" }}')
    shop.protect(key="stored")
    monkeypatch.setenv("KEY", "shell")
    monkeypatch.setenv("HOST", "live")
    assert (shop.push("", 22)["X"], "X" in shop.host) == ("environment", False)
    shop.push("--only X")
    assert shop.host["X"] == "stored@live"


def test_the_shell_fills_a_gap_but_replaces_no_default(shop, monkeypatch):
    write_project(shop, production="X=${OWN}@${HOST:-live}\nGAP=${OWN}@${PORT}")
    monkeypatch.setenv("HOST", "local")
    monkeypatch.setenv("PORT", "80")
    assert shop.push("", 22)["GAP"] == "environment"
    shop.push("--only GAP")
    assert shop.host == {"OWN": "own", "X": "own@live", "GAP": "own@80"}


@pytest.mark.parametrize(("value", "origin"), [("dev", "inherited"), ("shell", "environment")])
def test_a_value_is_the_shells_only_if_that_changes_it(shop, monkeypatch, value, origin):
    shop.declare(f"DEV = {SHELL}")
    monkeypatch.setenv("DEV", value)
    shop.push("--only DEV")
    assert (shop.host, shop.records[0].secrets["DEV"].origin) == ({"DEV": value}, origin)


def test_every_value_that_is_read_on_the_way_is_wiped(shop, monkeypatch):
    def resolve_variables(*arguments, **options):
        outcomes = yield from variable_inputs.resolve_variables(*arguments, **options)
        secrets.extend(each.value for each in outcomes.values() if each.value is not None)
        return outcomes

    secrets = []
    shop.declare(f"DEV = {SHELL}\nKEY = {{}}")
    shop.protect(key="k")
    monkeypatch.setenv("DEV", "shell")
    monkeypatch.setattr(local_values, "resolve_variables", resolve_variables)
    shop.push("--only DEV --only KEY")
    assert len(secrets) == 4
    for each in secrets:
        with pytest.raises(SecretReleasedError):
            each.reveal()
