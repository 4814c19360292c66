"""The preload cancels no line in silence, and lets no file of an Nx task override a chosen value."""

import os

import pytest

from factorywager.errors import ConflictError
from factorywager.project.dotenv.checks import option_lines
from factorywager.project.dotenv.preload import CHOSEN_VARIABLE, HIDING_VARIABLES
from harness.command_line import CommandLine
from harness.parts import require

from ..checkout import NODE, PYTHON, TEST_FILE, Checkout

_WITH_LINE = {".env": "KEY=dev # reference\nNODE_OPTIONS=--max-old-space-size=8192", **TEST_FILE}
_NX = "others = ['nx.json']"
_NX_FILES = {
    "package.json": '{"devDependencies": {"nx": "24"}}',
    ".env": "KEY=dev # reference\nOTHER=other # reference\nURL=db://${KEY}@host\nPORT=80\nNODE_OPTIONS=--inspect",
    ".env.staging": "KEY=staging # reference\nNODE_OPTIONS=--trace-exit",
    ".env.production": "KEY=live # reference",
}


@pytest.mark.parametrize(
    ("files", "is_hidden"),
    [
        (_WITH_LINE, True),
        ({".env": "KEY=dev # reference", ".env.test": "KEY=test\nNODE_OPTIONS=--inspect"}, True),
        ({".env": "KEY=dev # reference", **TEST_FILE}, False),
    ],
)
def test_the_preload_hides_only_if_a_file_has_node_options(shop: Checkout, files: dict, is_hidden: bool) -> None:
    shop.add(files, NODE)
    delivered = shop.deliver("node app.js")
    assert (delivered.variables.keys() >= {*HIDING_VARIABLES}) == is_hidden
    assert "8192" not in delivered.variables["NODE_OPTIONS"]
    delivered.assert_messages()


@pytest.mark.parametrize(
    ("loaders", "command", "message"),
    [
        ("node", "node --env-file=.env app.js", "warning: node --env-file ignores NODE_OPTIONS in .env"),
        ("node", "npm start", "warning: node --env-file ignores NODE_OPTIONS in .env"),
        (f"{NODE} {PYTHON}", "make", "note: python-dotenv ignores NODE_OPTIONS in .env"),
        ("node", "NODE_OPTIONS=--inspect node --env-file=.env app.js", None),
        (f"{NODE} shell", "sh start.sh", None),
        (PYTHON, "python app.py", None),
    ],
)
def test_run_names_a_node_options_line_that_the_preload_cancels(
    shop: Checkout, loaders: str, command: str, message: str | None, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(option_lines, "can_use_shim", lambda _: False)
    shop.add({**_WITH_LINE, "package.json": '{"scripts": {"start": "node --env-file=.env app.js"}}'}, loaders)
    shop.deliver(command).assert_messages(message)


def test_run_is_silent_if_the_shim_lets_node_read_the_line(shop: Checkout, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(option_lines, "can_use_shim", lambda _: True)
    shop.add(_WITH_LINE, "node")
    shop.deliver("node --env-file=.env app.js").assert_messages()


@pytest.mark.parametrize(
    ("loaders", "message"), [("foreman", None), ("foreman ruby-dotenv", "note: Ruby's dotenv ignores RUBYOPT in .env")]
)
def test_run_names_a_rubyopt_line_that_the_preload_cancels(shop: Checkout, loaders: str, message: str | None) -> None:
    shop.add({".env": "KEY=dev # reference\nRUBYOPT=-W0", **TEST_FILE}, loaders)
    shop.deliver("bin/dev").assert_messages(message)


@pytest.mark.parametrize(("script", "is_checked"), [("node --env-file=.env app.js", False), ("dotenv-flow -- a", True)])
def test_import_claims_no_check_if_the_preload_cancels_a_line(
    command: CommandLine, script: str, is_checked: bool
) -> None:
    command.git("init -q")
    folders = command.env["PATH"].split(os.pathsep)
    without_node = [folder for folder in folders if not os.path.exists(f"{folder}/node")]  # and so without the shim
    (command.directory / "bin").mkdir()
    (command.directory / "bin/git").symlink_to(*require("git"))
    command.env["PATH"] = os.pathsep.join([*without_node, str(command.directory / "bin")])
    (command.directory / ".gitignore").write_text(".env*\n")
    (command.directory / "package.json").write_text(f'{{"scripts": {{"start": "{script}"}}}}')
    (command.directory / ".env").write_text("API_TOKEN=Zt5Mv8Qa1Kd4Xw7Hc3Ns\nNODE_OPTIONS=--enable-source-maps\n")
    (command.directory / ".env.test").write_text("API_TOKEN=test\n")
    output = command.fw("import").output
    assert ("checked that" in output) == is_checked
    assert ("ignores NODE_OPTIONS" in output) != is_checked
    assert ("ignores NODE_OPTIONS" in command.fw("check").output) != is_checked


@pytest.mark.parametrize(
    ("options", "chosen"), [({}, None), ({"profiles": "default staging"}, "KEY URL"), ({"only": ["OTHER"]}, "OTHER")]
)
def test_nx_must_keep_the_values_of_a_profile_and_of_only(shop: Checkout, options: dict, chosen: str | None) -> None:
    shop.add(_NX_FILES, "dotenv-expand", toml=_NX)
    assert shop.deliver("nx test api", **options).variables.get(CHOSEN_VARIABLE) == chosen


@pytest.mark.parametrize("value", ["Zk39$xQp7", "Zk39$&Qp7"])
def test_a_command_without_nx_gets_a_secret_with_a_dollar(shop: Checkout, value: str) -> None:
    shop.add({".env": "KEY=dev # reference"}, "dotenv-expand", toml=_NX)
    shop.store("shop/key", value)
    delivered = shop.deliver("printenv KEY")
    assert delivered.variables["KEY"] == value
    delivered.assert_messages()


def test_nx_gets_no_plain_variable_whose_dollar_it_would_expand_in_a_url(shop: Checkout) -> None:
    shop.add({".env": "KEY=Zk39$xQp7 # reference\nURL=db://${KEY}@host"}, "dotenv-expand", toml=_NX)
    variables = shop.deliver("nx serve api").variables
    assert "KEY" not in variables
    assert variables[".env:KEY"] == "Zk39\\$xQp7"


@pytest.mark.parametrize(("entry", "option"), [("shop/key", ""), ("shop/production/key", " --profile production")])
def test_run_rejects_an_escape_that_nx_would_remove(shop: Checkout, entry: str, option: str) -> None:
    files = {".env": "KEY=dev # reference", "package.json": _NX_FILES["package.json"]}
    shop.add(files | ({".env.production": "KEY=live # reference"} if option else {}), "dotenv-expand", toml=_NX)
    shop.store(entry, "Zk39\\$xQp7")
    with pytest.raises(ConflictError) as caught:
        shop.deliver("nx serve api")
    assert f"set KEY{option}`" in caught.value.hint


def test_next_beside_nx_gets_no_plain_variable_that_it_would_cut(shop: Checkout) -> None:
    shop.add({".env": "KEY=Zk39$xQp7 # reference"}, "next dotenv-expand", toml=_NX)
    variables = shop.deliver("next dev").variables
    assert "KEY" not in variables
    assert variables[".env:KEY"] == "Zk39\\$xQp7"
