"""After an import, the dotenv file decides. A checkout that was not imported or set up, as in CI, is store-first."""

import shutil
import sys

import pytest

from harness.command_line import CommandLine
from migration.importing.workshop import (
    DJANGO,
    NEXT,
    OTHER,
    SECRET,
    commit,
    find_reference,
    import_files,
    read,
    read_manifest,
    run_env,
    write,
)

PYTHON = {"requirements.txt": "python-dotenv\n", "app.py": "import dotenv\ndotenv.load_dotenv()\n"}
SAMPLE = "postgres://postgres:postgres@localhost/dev"
URL = f"postgres://app:{OTHER}@db.internal/shop"
EXAMPLE = f"DATABASE_URL={SAMPLE}\nSTRIPE_KEY=\n"


@pytest.fixture
def shop(command: CommandLine) -> CommandLine:
    import_files(command, {**PYTHON, ".env.example": EXAMPLE, ".env": f"DATABASE_URL={URL}\nSTRIPE_KEY={SECRET}\n"})
    return command


def replace_line(command: CommandLine, name: str, new: str) -> None:
    lines = [new.replace("LINE", line) if f"{name}=" in line else line for line in read(command, ".env").split("\n")]
    write(command, {".env": "\n".join(lines)})


def export(command: CommandLine) -> dict[str, str]:
    return command.fw("export --secrets --format json").json()


def enter_clone(command: CommandLine) -> None:
    """Go to another checkout, which has the same store and no `.env`."""
    clone = command.directory.with_name(f"{command.directory.name}-clone")
    shutil.copytree(command.directory, clone, ignore=shutil.ignore_patterns(".env"))
    command.directory = clone


def enter_worktree(command: CommandLine) -> None:
    commit(command, "factorywager.toml", ".env.example", *PYTHON)
    feature = command.directory.with_name(f"{command.directory.name}-feature")
    command.git("worktree add -q", feature)
    command.directory = feature


@pytest.mark.parametrize(
    ("line", "value"),
    [
        ("STRIPE_KEY=", ""),
        ('export STRIPE_KEY=""\r', ""),
        ("STRIPE_KEY= # off", ""),
        ("STRIPE_KEY=sk_test_dummy", "sk_test_dummy"),
        ("LINE\nSTRIPE_KEY='changeme'", "changeme"),
    ],
)
def test_plaintext_dotenv_line_overrides_the_stored_value_and_fw_run_mentions_it_once(
    shop: CommandLine, line: str, value: str
) -> None:
    replace_line(shop, "STRIPE_KEY", line)
    assert "run `fw setup STRIPE_KEY`" in shop.fw("run -- true").err
    assert shop.fw("run -- true").err == ""
    got = run_env(shop)
    assert (got.get("STRIPE_KEY", value), got["DATABASE_URL"]) == (value, URL)
    assert export(shop).get("STRIPE_KEY", "") == value
    assert SECRET.encode() not in shop.fw("export --secrets --format sh").out
    assert shop.fw("get STRIPE_KEY").text == f"{SECRET}\n"


def test_fw_run_passes_no_stored_secret_after_env_example_is_copied_over_dotenv(shop: CommandLine) -> None:
    write(shop, {".env": EXAMPLE})
    assert not {SECRET, URL} & {*run_env(shop).values()}
    assert export(shop)["DATABASE_URL"] == SAMPLE


def test_the_default_in_the_base_file_applies_once_the_local_line_is_gone(command: CommandLine) -> None:
    import_files(command, {**NEXT, ".env": EXAMPLE, ".env.local": f"DATABASE_URL={URL}\n"}, ".env.local")
    write(command, {".env.local": ""})
    assert URL not in run_env(command).values()


@pytest.mark.parametrize("rival", [{}, {".env.test": "STRIPE_KEY=test\n"}], ids=["comment", "reference"])
def test_a_commented_out_secret_is_not_delivered(command: CommandLine, rival: dict[str, str]) -> None:
    import_files(command, {**PYTHON, **rival, ".env": f"DATABASE_URL={URL}\nSTRIPE_KEY={SECRET}\n"})
    replace_line(command, "STRIPE_KEY", "# LINE")
    assert command.fw("run -- true").err == ""
    assert run_env(command) == export(command) == {"DATABASE_URL": URL}


@pytest.mark.long
@pytest.mark.parametrize(("line", "value"), [("STRIPE_KEY=", ""), ("STRIPE_KEY=xxx", "xxx"), ("# LINE", None)])
@pytest.mark.parametrize(
    "call", ["import factorywager; factorywager.load()", "from factorywager.contrib.dotenv import *; load_dotenv()"]
)
def test_python_load_functions_respect_an_edited_or_commented_out_dotenv_line(
    shop: CommandLine, call: str, line: str, value: str | None
) -> None:
    replace_line(shop, "STRIPE_KEY", line)
    write(shop, {"main.py": f"{call}\nimport os\nprint([os.getenv('STRIPE_KEY'), os.getenv('DATABASE_URL')])"})
    done = shop.shell(f"{sys.executable} main.py")
    assert (done.text, done.err) == (f"{[value, URL]}\n", "")


@pytest.mark.long
def test_resolve_returns_the_plaintext_value_of_an_edited_dotenv_line(shop: CommandLine) -> None:
    replace_line(shop, "STRIPE_KEY", "STRIPE_KEY=sk_test_dummy")
    write(shop, {"main.py": "from factorywager.blocking import resolve\nprint(resolve('STRIPE_KEY'))"})
    done = shop.shell(f"{sys.executable} main.py")
    assert (done.text, done.err) == ("sk_test_dummy\n", "")


@pytest.mark.parametrize("value", ["", "sk_test_dummy"])
@pytest.mark.parametrize("loader", [{}, PYTHON], ids=["no loader", "python-dotenv"])
def test_edited_line_in_env_production_overrides_the_stored_value_only_in_that_profile(
    command: CommandLine, loader: dict[str, str], value: str
) -> None:
    files = {".env": f"STRIPE_KEY={OTHER}\n", ".env.production": f"STRIPE_KEY={SECRET}\n"}
    import_files(command, loader | files, *files)
    write(command, {".env.production": f"STRIPE_KEY={value}\n"})
    assert export(command) == {"STRIPE_KEY": OTHER}
    command.env["FACTORYWAGER_PROFILE"] = "production"
    assert "run `fw setup STRIPE_KEY --profile production`" in command.fw("run -- true").err
    assert set(run_env(command).values()) == {value}
    assert export(command).get("STRIPE_KEY", "") == value
    command.fw("setup STRIPE_KEY", stdin=f"{SECRET}\n")
    assert export(command) == {"STRIPE_KEY": SECRET}


def test_export_builds_a_url_from_the_edited_dotenv_password_not_the_stored_one(command: CommandLine) -> None:
    import_files(command, {**PYTHON, ".env": f"DB_PASSWORD={SECRET}\nURL=postgres://app:${{DB_PASSWORD}}@db/x\n"})
    replace_line(command, "DB_PASSWORD", "DB_PASSWORD=changeme")
    assert export(command)["URL"] == "postgres://app:changeme@db/x"
    assert SECRET not in str(run_env(command))


def test_fw_run_warns_but_passes_the_secret_if_its_placeholder_comment_is_uncommented(shop: CommandLine) -> None:
    write(shop, {".env": read(shop, ".env").replace("# STRIPE_KEY=", "STRIPE_KEY=")})
    assert "put the # back" in shop.fw("run -- true").err
    assert run_env(shop)["STRIPE_KEY"] == export(shop)["STRIPE_KEY"] == SECRET


def test_fw_run_in_a_fresh_clone_prefers_stored_secrets_to_sample_values_in_dotenv(shop: CommandLine) -> None:
    enter_clone(shop)
    write(shop, {".env": f"{EXAMPLE}CI_SETTING=1\n"})
    assert shop.fw("run -- true").err == ""
    assert run_env(shop).items() >= {"DATABASE_URL": URL, "STRIPE_KEY": SECRET}.items()


@pytest.mark.parametrize("files", [{}, {".env": EXAMPLE}], ids=["no file", "fresh copy"])
def test_ci_fails_without_a_secret(shop: CommandLine, files: dict[str, str]) -> None:
    shop.fw("delete STRIPE_KEY")
    enter_clone(shop)
    write(shop, files)
    done = shop.fw("run -- true", status=3)
    assert "STRIPE_KEY is missing" in done.err


@pytest.mark.parametrize("rest", ["", "STRIPE_KEY=\n"])
def test_run_starts_without_a_missing_secret_unless_it_is_explicitly_required(shop: CommandLine, rest: str) -> None:
    shop.fw("delete STRIPE_KEY")
    enter_clone(shop)
    write(shop, {".env": f"DATABASE_URL=sqlite://\n{rest}"})
    first, second = shop.fw("run -- true"), shop.fw("run -- true")
    assert "fw setup STRIPE_KEY" in first.err
    assert second.err == ""
    write(shop, {"factorywager.toml": read(shop, "factorywager.toml").replace("KEY = {}", "KEY = { required = true }")})
    shop.fw("run -- true", status=3)


def test_fw_run_exits_with_3_if_a_secret_that_dotenv_refers_to_was_deleted(shop: CommandLine) -> None:
    shop.fw("delete STRIPE_KEY")
    shop.fw("run -- true", status=3)


@pytest.mark.external
def test_export_in_a_worktree_uses_stored_values_for_lines_equal_to_the_example_file(shop: CommandLine) -> None:
    enter_worktree(shop)
    write(shop, {".env": EXAMPLE.replace("KEY=", "KEY=sk_test_dummy")})
    assert "DATABASE_URL" not in shop.fw("run -- true").err
    assert export(shop) == {"DATABASE_URL": URL, "STRIPE_KEY": "sk_test_dummy"}


@pytest.mark.external
def test_import_in_a_worktree_fails_rather_than_overwrite_the_main_worktrees_secret(shop: CommandLine) -> None:
    main = shop.directory
    enter_worktree(shop)
    write(shop, {".env": f"DATABASE_URL={URL}-feature\n"})
    assert "run `fw import .env` to" in shop.fw("run -- true").err
    shop.fw("import .env", status=12)
    shop.directory = main
    assert run_env(shop)["DATABASE_URL"] == URL


def test_fw_run_does_not_suggest_force_flag_after_undo_restored_an_outdated_value(shop: CommandLine) -> None:
    shop.fw("set STRIPE_KEY", stdin="Nw4Rt8Yp2Lk6Hs9Dq3Fz")
    write(shop, {"factorywager.toml": f"# edited\n{read(shop, 'factorywager.toml')}"})
    shop.fw("import --undo")
    assert SECRET in read(shop, ".env")
    assert "--force" not in shop.fw("run -- true").err


@pytest.mark.parametrize("rival", [{}, {".env.test": "STRIPE_KEY=test\n"}], ids=["comment", "reference"])
def test_fw_run_resolves_a_dotenv_placeholder_that_the_manifest_does_not_declare(
    command: CommandLine, rival: dict[str, str]
) -> None:
    import_files(command, {**PYTHON, **rival, ".env": f"DATABASE_URL={URL}\nSTRIPE_KEY={SECRET}\n"})
    before, mine = run_env(command), run_env(command, env={"STRIPE_KEY": "mine"})
    write(command, {"factorywager.toml": read(command, "factorywager.toml").replace("STRIPE_KEY = {}\n", "")})
    assert (run_env(command), run_env(command, env={"STRIPE_KEY": "mine"})) == (before, mine)
    masked = command.fw("run --mask -- env")
    assert SECRET.encode() not in masked.out
    assert masked.err == ""
    assert SECRET not in run_env(command, "--only", "DATABASE_URL").values()
    assert "skipped STRIPE_KEY" in command.fw("export --secrets --format dotenv").err
    import_files(command, {})
    assert export(command)["STRIPE_KEY"] == SECRET


def test_fw_run_skips_undeclared_placeholders_for_other_services_or_dangerous_variables(shop: CommandLine) -> None:
    service = read_manifest(shop)["project"]["service"]
    for name in ("fw://com.example.blog/token", f"fw://{service}/node-options"):
        shop.fw("set", name, stdin="example")
    lines = f"# TOKEN=fw://com.example.blog/token\n# NODE_OPTIONS=fw://{service}/node-options\n"
    write(shop, {".env": read(shop, ".env") + lines})
    assert "NODE_OPTIONS is in the dotenv file" in shop.fw("run -- true").err
    assert run_env(shop) == {"DATABASE_URL": URL, "STRIPE_KEY": SECRET}


@pytest.mark.parametrize("line", ["# stripe_key=fw://SERVICE/stripe-key", "stripe_key=${FW_STRIPE_KEY_0A1B2C3D}"])
def test_fw_run_except_option_also_withholds_the_secret_from_an_undeclared_dotenv_line(
    shop: CommandLine, line: str
) -> None:
    line = line.replace("SERVICE", read_manifest(shop)["project"]["service"])
    write(shop, {".env": f"{read(shop, '.env')}{line}\n"})
    assert SECRET not in run_env(shop, "--except", "STRIPE_KEY").values()


@pytest.mark.parametrize("line", ["STRIPE_KEY=test\n", "\ufeffexport STRIPE_KEY='test'\r\n"])
def test_fw_run_switches_to_a_reference_variable_if_env_test_later_sets_the_same_name(
    shop: CommandLine, line: str
) -> None:
    write(shop, {".env.test": line})
    assert run_env(shop) == {"DATABASE_URL": URL, find_reference(shop, ".env", "STRIPE_KEY"): SECRET}
    shop.fw("import --undo")
    assert read(shop, ".env") == f"DATABASE_URL={URL}\nSTRIPE_KEY={SECRET}\n"


def test_fw_run_withholds_a_secret_in_test_mode_if_django_env_test_later_sets_it(command: CommandLine) -> None:
    import_files(command, {**DJANGO, ".env": f"STRIPE_KEY={SECRET}\n"})
    write(command, {".env.test": "STRIPE_KEY=test\n"})
    assert command.fw("run -- true").err == ""
    assert run_env(command) == {"STRIPE_KEY": SECRET}
    assert "STRIPE_KEY" not in run_env(command, env={"APP_ENV": "test"})


@pytest.mark.long
@pytest.mark.parametrize("file", [".env", ".env.test"])
def test_fw_run_fails_if_a_dotenv_file_exceeds_the_size_limit(shop: CommandLine, file: str) -> None:
    write(shop, {file: "#" * (16 << 20) + "\n"})
    done = shop.fw("run -- true", status=15)
    assert f"{file} is too large" in done.err


def test_run_suggests_import_only_once_in_a_project_without_secrets(command: CommandLine) -> None:
    write(command, {**PYTHON, ".env": "PORT=3000\n"})
    assert ["fw import" in command.fw("run -- true").err for _ in range(2)] == [True, False]
