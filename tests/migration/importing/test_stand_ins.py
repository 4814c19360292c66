"""No import stores varlock's calls or a ciphertext inside a sops file, and passwords with parentheses still move."""

import pytest

from factorywager.formats import dotenv, sops, varlock
from harness.isolated import Isolated
from harness.parts import node_home
from harness.writers import peer

from .workshop import SECRET, import_files, read, read_lines, run_env

_SCHEMA = "# @defaultRequired=false\n# ---\nDB_PASSWORD=\n"
_PLUGIN_SCHEMA = f"# @plugin(./own.js)\n{_SCHEMA}"


@pytest.mark.parametrize(
    "value",
    [
        'jsonKey($CONFIG, "db.password")',
        'bwp("Shop/database", field=password)',
        "protonPass(pass://Shop/database/password)",
        "exec(`pass show db`)",
        "exec(./token)",
        'keychain(service="shop")',
    ],
)
def test_a_function_of_varlock_with_code_as_its_argument_is_a_call_in_any_project(value):
    assert varlock.is_call(value, is_read=False)


@pytest.mark.parametrize("value", ["hunter(2024)", "pass(word)", "xK9($fj2!Lq)", "aB3('x9Zq)", "q7(x(9Lm)", "Tr0ub()"])
def test_a_password_with_parentheses_is_a_value(value):
    assert not varlock.is_call(value, is_read=False)


@pytest.mark.parametrize("line", ["import --all", "migrate .env --all", "import - --all"])
def test_any_unquoted_call_stays_beside_a_varlock_schema(command, line):
    text = f'DB_PASSWORD=ownPlugin(db2)\nAPI_TOKEN="hunter(2024)"\nAPP_SECRET={SECRET}\n'
    (command.directory / ".env").write_text(text)
    (command.directory / ".env.schema").write_text(_SCHEMA)
    command.fw(line, stdin=text)
    assert [entry["name"] for entry in command.fw("list --json").json()] == ["api-token", "app-secret"]


@pytest.mark.parametrize("files", [{}, {".env.schema": "DB_PASSWORD=\n"}], ids=["alone", "dotenv-extended"])
def test_a_password_with_parentheses_moves_without_varlock(command, files):
    values = ["hunter(2024)", "kp(8Hq2xLm9)", "a(b(1))", "ab(cd(1))", "secret(8Hq2xLm9)", "if(8Hq2)"]
    passwords = {f"DB{number}_PASSWORD": value for number, value in enumerate(values)}
    import_files(command, {".env": "".join(f"{name}={value}\n" for name, value in passwords.items()), **files})
    assert "(" not in read_lines(command, ".env")
    assert run_env(command) == passwords
    command.fw("check")


@pytest.mark.parametrize(
    "files",
    [
        {".env.schema": _SCHEMA},
        {"package.json": '{"devDependencies": {"varlock": "1.26.0"}}'},
        {"package.json": '{"scripts": {"dev": "varlock run -- node app.js"}}'},
    ],
    ids=["schema", "dependency", "script"],
)
def test_import_names_a_line_that_it_leaves_to_varlock_and_moves_it_once_it_is_quoted(command, files):
    said = import_files(command, {".env": "DB_PASSWORD=kp(8Hq2xLm9)\n", **files})
    assert "because varlock takes an unquoted name(...) for a function call:\n  DB_PASSWORD\n" in said
    assert "8Hq2xLm9" not in said
    assert read(command, ".env") == "DB_PASSWORD=kp(8Hq2xLm9)\n"

    assert "varlock" not in import_files(command, {".env": 'DB_PASSWORD="kp(8Hq2xLm9)"\n'})
    assert "8Hq2xLm9" not in read(command, ".env")
    assert run_env(command) == {"DB_PASSWORD": "kp(8Hq2xLm9)"}


def test_a_call_stays_in_an_app_whose_workspace_has_varlock(command):
    command.git("init -q")
    root = '{"devDependencies": {"varlock": "1.26.0"}}'
    import_files(command, {"package.json": root, "api/.env": "DB_PASSWORD=kp(db)\n"}, "api/.env")
    assert read(command, "api/.env") == "DB_PASSWORD=kp(db)\n"


def test_a_call_stays_in_a_file_that_loads_a_plugin(command):
    import_files(command, {".env": f"# @plugin(./own.js)\n# ---\nDB_PASSWORD=kp(db)\nAPI_TOKEN={SECRET}\n"})
    assert run_env(command) == {"API_TOKEN": SECRET}


def test_a_password_moves_from_a_file_that_varlock_does_not_load(command):
    import_files(command, {"app.env": "DB_PASSWORD=kp(8Hq2xLm9)\n", ".env.schema": _SCHEMA}, "app.env")
    assert "8Hq2xLm9" not in read(command, "app.env")


def test_import_leaves_a_quoted_password_that_run_would_reject_as_a_stored_call(command):
    files = {".env": f'DB_PASSWORD="kp(8Hq2xLm9)"\nAPI_TOKEN={SECRET}\n', ".env.schema": _PLUGIN_SCHEMA}
    assert "DB_PASSWORD stays in .env: once stored" in import_files(command, files, status=20)
    assert run_env(command)["API_TOKEN"] == SECRET


@pytest.mark.parametrize(
    ("value", "schemas"),
    [
        ('bwp("x")', [_SCHEMA, _PLUGIN_SCHEMA]),
        ('jsonKey($CONFIG, "db.password")', [_SCHEMA, _PLUGIN_SCHEMA]),
        ("randomHex(32)", [_SCHEMA, _PLUGIN_SCHEMA]),
        ('ownPlugin("db")', [_PLUGIN_SCHEMA]),
        ("ownPlugin(forEnv(dev))", [_PLUGIN_SCHEMA]),
        ("kp(8Hq2xLm9)", [_PLUGIN_SCHEMA]),
        ("hunter(2024)", []),
        ("secret(2024)", []),
        ("xK9($fj2!Lq)", []),
    ],
)
def test_a_stored_value_is_a_call_only_under_a_schema_that_may_know_it(value, schemas):
    assert [schema for schema in ("", _SCHEMA, _PLUGIN_SCHEMA) if varlock.is_stored_call(value, schema)] == schemas


@pytest.mark.parametrize("call", ['bwp("x")', "randomHex(32)"])
def test_check_and_run_reject_a_stored_call_but_no_password(command, call):
    import_files(command, {".env": f"DB_PASSWORD={SECRET}\n", ".env.schema": _SCHEMA})
    command.fw("set DB_PASSWORD --yes", stdin=call)  # as the import of 2.0.0 did
    for line in ("check", "run -- true", "export --secrets --format json"):
        done = command.fw(line, status=14)
        assert "`fw set DB_PASSWORD`" in done.unwrapped
        assert call not in done.output
    assert command.fw("get DB_PASSWORD").text.strip() == call
    command.fw("run -- true", env={"DB_PASSWORD": call})

    command.fw("set DB_PASSWORD --yes", stdin="hunter(2024)")
    assert run_env(command)["DB_PASSWORD"] == "hunter(2024)"
    command.fw("check")


def test_run_leaves_a_call_to_varlock(command):
    import_files(command, {".env": f"HOST=if(true, a, b)\nNAME='a(b)'\nAPI_TOKEN={SECRET}\n", ".env.schema": _SCHEMA})
    assert run_env(command) == {"NAME": "a(b)", "API_TOKEN": SECRET}

    with (command.directory / ".env").open("a") as file:
        file.write("API_TOKEN=randomHex(32)\n")
    assert run_env(command) == {"NAME": "a(b)"}


@pytest.mark.long
@pytest.mark.external
@pytest.mark.linux("namespaces")
def test_varlock_resolves_its_calls_after_an_import_and_its_export_is_piped_without_a_warning(tmp_path):
    varlock = f"{node_home()}/bin/node {peer('varlock')}/bin/cli.js load --format env"
    with Isolated(tmp_path) as machine:
        machine.env |= {"DO_NOT_TRACK": "1", "FACTORYWAGER_READY": "0"}
        for name in ("file", "pipe"):
            machine.directory = machine.home / name
            machine.directory.mkdir()
            (machine.directory / ".env.schema").write_text(_SCHEMA)
            (machine.directory / ".env").write_text(f"DB_PASSWORD=if(true, a1, b2)\nAPI_TOKEN={SECRET}\n")

        piped = machine.run("sh", "-c", f"{varlock} | fw import - --yes")
        assert piped.status == 0
        assert "sops" not in piped.err
        assert machine.check("fw", "get", "DB_PASSWORD") == "a1\n"

        machine.directory = machine.home / "file"
        machine.check("fw", "import", "--all")
        assert "DB_PASSWORD='a1'" in machine.check("fw", "run", "--", *varlock.split())


@pytest.mark.parametrize(
    ("written", "is_flagged"),
    [('"a1 #b"', False), ("'a1'", False), (r'"a\"1"', False), ("a1 #b", True), ('"a1" # "b"', True), (r"a\n1", True)],
)
def test_a_piped_value_is_flagged_as_sops_output_unless_it_is_merely_quoted(written, is_flagged):
    raw = f"TOKEN={written}\n".encode()
    (value,) = sops.flag_ambiguous(raw, dotenv.read(raw, "-", {}))
    assert any("sops" in remark for remark in value.remarks) == is_flagged
