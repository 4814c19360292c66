"""What `run`, `export`, the hook, `setup` and the Python loaders make of an imported project."""

import shutil
import sys

import pytest

from harness.command_line import CommandLine
from harness.parts import require
from migration.importing.workshop import DJANGO, NEXT, OTHER, SECRET, find_reference, import_files, read, run_env, write

_URL = f"postgres://app:{OTHER}@localhost/dev"


@pytest.fixture
def both(command: CommandLine) -> str:
    """A project in which API_KEY is a comment and DATABASE_URL a reference; returns the reference's variable."""
    files = {".env": f"API_KEY={SECRET}\nDATABASE_URL={_URL}\nPORT=3000\n", ".env.test": "DATABASE_URL=sqlite://\n"}
    import_files(command, {**NEXT, **files})
    return find_reference(command, ".env", "DATABASE_URL")


def test_fw_run_prefers_shell_variables_but_sets_the_reference_variable_from_the_store(
    both: str, command: CommandLine
) -> None:
    mine = {"API_KEY": "mine", "DATABASE_URL": "mine"}
    assert run_env(command, env=mine) == {**mine, both: _URL, "PORT": "3000"}
    assert command.fw("get API_KEY", env=mine).text == f"{SECRET}\n"


def test_run_removes_a_variable_that_holds_an_empty_or_unexpanded_reference(both: str, command: CommandLine) -> None:
    for stale in ("", f"${{{both}}}"):
        assert run_env(command, env={"DATABASE_URL": stale, "PORT": "3000"}) == {
            "API_KEY": SECRET,
            both: _URL,
            "PORT": "3000",
        }


def test_fw_run_only_option_sets_the_variable_and_except_option_blanks_its_reference(
    both: str, command: CommandLine
) -> None:
    assert run_env(command, "--only", "DATABASE_URL") == {"DATABASE_URL": _URL, both: _URL}
    assert run_env(command, "--except", "DATABASE_URL", env={both: _URL}) == {
        "API_KEY": SECRET,
        both: "",
        "PORT": "3000",
    }


@pytest.mark.usefixtures("both")
def test_fw_run_exits_with_3_if_the_manifest_of_an_imported_project_is_deleted(command: CommandLine) -> None:
    (command.directory / "factorywager.toml").unlink()
    done = command.fw("run -- echo started", status=3)
    assert done.out == b""
    assert "API_KEY, DATABASE_URL" in done.err


def test_mask_hides_both_plain_and_reference_variables(both: str, command: CommandLine) -> None:
    done = command.fw("run --mask -- printenv API_KEY", both)
    assert done.out == b"[masked:API_KEY]\n[masked:DATABASE_URL]\n"


@pytest.mark.long
def test_fw_run_with_broker_sets_reference_variables_to_the_placeholder_not_the_secret(
    both: str, command: CommandLine
) -> None:
    import_files(
        command, {".env.test": "API_KEY=test\n", ".env.production": f"API_KEY=live{OTHER}\n"}, ".env.production"
    )
    manifest = read(command, "factorywager.toml").replace(
        "API_KEY = {}", 'API_KEY = { requests = ["api.example.com"] }'
    )
    write(command, {"factorywager.toml": manifest})
    command.fw("allow")
    got = run_env(command, "--broker", env={"API_KEY": f"mine{OTHER}"})
    assert got[find_reference(command, ".env", "API_KEY")] == got["API_KEY"] != ""
    assert got[find_reference(command, ".env.production", "API_KEY")] == got["API_KEY"]
    assert "@fw-withheld.invalid" in got[both]
    assert SECRET not in str(got)
    assert OTHER not in str(got)


@pytest.mark.external
def test_export_gives_a_shell_what_run_gives(both: str, command: CommandLine) -> None:
    done = command.shell(f'eval "$(factorywager export --secrets)"; echo $API_KEY ${both} ${{DATABASE_URL-unset}}')
    assert done.text == f"{SECRET} {_URL} unset\n"
    assert command.fw("export --secrets --format json").json() == {
        "API_KEY": SECRET,
        "DATABASE_URL": _URL,
        "PORT": "3000",
    }
    assert both in command.fw("export --unset", env={both: _URL}).text


@pytest.mark.usefixtures("both")
def test_an_exported_file_can_replace_the_dotenv_file(command: CommandLine) -> None:
    def export(*words: str) -> list[str]:
        lines = command.fw("export --format dotenv", *words, env={"PORT": "1"}).text.splitlines()
        return sorted(line for line in lines if line.startswith(("API_KEY", "PORT")))

    assert export("--secrets") == export("--secrets", "--except", "DATABASE_URL") == [f"API_KEY={SECRET}", "PORT=3000"]
    assert export("--secrets", "--only", "API_KEY") == [f"API_KEY={SECRET}"]
    assert export() == ["PORT=3000"]


def test_get_prints_a_setting_that_stayed_in_the_file(command: CommandLine) -> None:
    command.fw("set database-host", stdin="of-another-project")
    text = f"API_KEY={SECRET}\nDATABASE_HOST=db.example.com\nBUILT=${{PORT:-80}}\nPORT=3000\n"
    import_files(command, {**NEXT, ".env": text, ".env.test": "PORT=3001\n"})
    assert [command.fw("get", name).out for name in ("DATABASE_HOST", "database-host")] == [b"db.example.com\n"] * 2
    assert command.fw("get PORT").out == b"3000\n"  # from the imported file, although .env.test has one too
    command.fw("get DATABASE_HOST --service com.example.other", status=3)


@pytest.mark.external
def test_shell_hook_exports_both_plain_variables_and_reference_variables(both: str, command: CommandLine) -> None:
    require("bash")
    write(command, {"factorywager.toml": read(command, "factorywager.toml") + '[defaults]\ndeliver = "shell"\n'})
    command.fw("allow")
    write(command, {"update.sh": command.fw("hook bash --update").text})
    done = command.shell(f"bash -c '. ./update.sh; echo $API_KEY ${both} ${{DATABASE_URL-unset}}'")
    assert done.text == f"{SECRET} {_URL} unset\n"


@pytest.mark.long
@pytest.mark.parametrize(
    "call",
    ["import factorywager; factorywager.load()", "from factorywager.contrib.dotenv import *; load_dotenv('.env')"],
)
@pytest.mark.usefixtures("both")
def test_the_python_loaders_set_secrets_and_settings(call: str, command: CommandLine) -> None:
    write(command, {"app.py": f"{call}\nimport os\nprint(*map(os.getenv, ('API_KEY', 'DATABASE_URL', 'PORT')))"})
    done = command.shell(f"{sys.executable} app.py")
    assert (done.text, done.err) == (f"{SECRET} {_URL} 3000\n", "")


@pytest.mark.long
def test_hybrid_config_prefers_the_projects_secret_to_one_in_the_shared_service(command: CommandLine) -> None:
    command.fw("set tier-api-token", stdin=OTHER)
    import_files(command, {".env": f"TIER_API_TOKEN={SECRET}\n"})
    write(command, {"app.py": "from factorywager.blocking import HybridConfig\nprint(HybridConfig().get_api_token())"})
    assert command.shell(f"{sys.executable} app.py").text == f"{SECRET}\n"


def test_url_built_from_other_variables_reflects_their_changes_after_import(command: CommandLine) -> None:
    text = f"PASSWORD={SECRET}\nPORT=5432\nURL=postgres://app:${{PASSWORD}}@db:${{PORT}}/x\n"
    import_files(command, {".env": f"{text}CACHE=redis://:{OTHER}@cache:${{PORT}}\n"})
    assert OTHER not in read(command, ".env")
    command.fw("set PASSWORD", stdin="another-one")
    got = run_env(command, env={"PORT": "1"})
    assert (got["URL"], got["CACHE"]) == ("postgres://app:another-one@db:1/x", f"redis://:{OTHER}@cache:1")
    assert command.fw("get URL").out == b"postgres://app:another-one@db:5432/x\n"
    command.fw("migrate --forget")
    command.fw("import --undo --all")
    assert read(command, ".env").endswith(f'CACHE="redis://:{OTHER}@cache:${{PORT}}"\n')


def test_fw_run_rewrites_a_placeholder_comment_as_a_reference_if_a_new_file_sets_the_name(command: CommandLine) -> None:
    import_files(command, {**NEXT, ".env": f"API_KEY={SECRET}\n"})
    write(command, {"test/.env.ci": "API_KEY=of-ci\n"})
    done = command.fw("run -- echo started")
    assert done.out == b"started\n"
    assert "now sets API_KEY, so .env was updated" in done.err
    assert run_env(command) == {find_reference(command, ".env", "API_KEY"): SECRET}


def test_manifest_hides_key_lets_another_dotenv_file_set_the_name_of_an_imported_secret(command: CommandLine) -> None:
    import_files(command, {**DJANGO, ".env": f"API_KEY={SECRET}\n"})
    write(command, {".env.ci": "API_KEY=of-ci\n", "ci.sh": "scp .env.ci runner:\n"})
    assert "`hides`" in import_files(command, {}, status=12)
    manifest = read(command, "factorywager.toml").replace("[dotenv]\n", '[dotenv]\nhides = [".env.ci"]\n')
    write(command, {"factorywager.toml": manifest})
    assert run_env(command) == {"API_KEY": SECRET}
    assert "API_KEY" not in run_env(command, env={"APP_ENV": "ci"})


def test_fw_run_in_test_mode_withholds_a_secret_that_env_test_sets_if_there_is_no_loader(command: CommandLine) -> None:
    said = import_files(command, {".env": f"DATABASE_URL={_URL}\n", ".env.test": "DATABASE_URL=sqlite://\n"})
    assert ".env.test also sets DATABASE_URL" in said
    assert run_env(command) == {"DATABASE_URL": _URL}
    assert run_env(command, env={"NODE_ENV": "test"}) == {"NODE_ENV": "test", "DATABASE_URL": "sqlite://"}


def test_fw_run_passes_dotenv_settings_at_lowest_precedence_if_the_project_has_no_loader(command: CommandLine) -> None:
    settings = 'PORT=3000\nLEVEL=info\nAPI_URL=http://localhost\nTEXT="a\\nb {{name}}"\nNODE_OPTIONS=--require=./x\n'
    import_files(command, {".env": f"API_KEY={SECRET}\n{settings}", ".env.production": "API_URL=https://example.com\n"})
    assert run_env(command, env={"LEVEL": "mine"}) == {
        "API_KEY": SECRET,
        "PORT": "3000",
        "LEVEL": "mine",
        "API_URL": "http://localhost",
        "TEXT": "a\nb {{name}}",
    }
    assert run_env(command, env={"NODE_ENV": "production"})["API_URL"] == "http://localhost"
    assert run_env(command, "--only", "PORT") == {"PORT": "3000"}


def test_without_a_loader_each_profile_gets_its_own_settings(command: CommandLine) -> None:
    files = {".env": f"API_KEY={SECRET}\nPORT=3000\n", ".env.production": f"API_KEY={OTHER}\nPORT=80\n"}
    assert "fw import .env.production" in import_files(command, files)
    command.fw("import .env.production")
    assert run_env(command) == {"API_KEY": SECRET, "PORT": "3000"}
    assert run_env(command, "--profile", "production") == {"API_KEY": OTHER, "PORT": "80"}


def test_fw_run_omits_a_root_setting_that_a_nested_apps_dotenv_file_also_sets(command: CommandLine) -> None:
    import_files(command, {".env": f"API_KEY={SECRET}\nPORT=3000\n", "apps/web/.env": "PORT=3001\n"})
    assert run_env(command) == {"API_KEY": SECRET}


def test_laravel_tests_get_no_secret_from_env_if_env_testing_exists(command: CommandLine) -> None:
    files = {"artisan": "", "composer.json": '{"require": {"laravel/framework": "^12"}}', ".env.testing": "DEBUG=1\n"}
    import_files(command, {**files, ".env": f"MAIL_PASSWORD={SECRET}\n"})
    assert run_env(command) == {"MAIL_PASSWORD": SECRET}
    for words, value in (
        ("php artisan test", ""),
        ("php artisan migrate", SECRET),
        ("npx vite --mode testing", SECRET),
    ):
        assert command.fw("run -- sh -c", f"echo $MAIL_PASSWORD # {words}").text == f"{value}\n"


def test_import_warns_if_tests_load_env_test_instead_of_env(command: CommandLine) -> None:
    script = 'require("dotenv").config({ path: process.env.NODE_ENV === "test" ? ".env.test" : ".env" });'
    said = import_files(command, {"app.js": script, ".env": f"API_KEY={SECRET}\n", ".env.test": "DEBUG=1\n"})
    assert "load .env.test instead of .env will now also get API_KEY" in said


def test_fw_run_omits_a_secret_and_suggests_import_if_dotenv_has_it_in_plaintext_again(command: CommandLine) -> None:
    import_files(command, {**NEXT, ".env": f"API_KEY={SECRET}\n"})
    write(command, {".env": f"API_KEY={OTHER}\n"})
    done = command.fw("run -- printenv API_KEY", status=1)  # from printenv
    assert done.out == b""
    assert "`fw import .env`" in done.err
    assert OTHER not in done.err


def test_fw_run_reads_no_value_from_a_dotenv_symlink_that_points_outside_the_project(
    command: CommandLine, tmp_path_factory: pytest.TempPathFactory
) -> None:
    import_files(command, {".env": f"API_KEY={SECRET}\n"})
    command.fw("delete API_KEY")
    outside = tmp_path_factory.mktemp("outside") / "private"
    outside.write_text(f"API_KEY={OTHER}\n")
    (command.directory / ".env").unlink()
    (command.directory / ".env").symlink_to(outside)
    assert run_env(command) == {}


@pytest.fixture
def clone(both: str, command: CommandLine, tmp_path_factory: pytest.TempPathFactory) -> CommandLine:
    """The same project as a colleague has it: no .env, and no entries."""
    for name in ("API_KEY", "DATABASE_URL"):
        command.fw("delete", name)
    (command.directory / ".env").unlink()
    shutil.copytree(command.directory, clone := tmp_path_factory.mktemp("colleague") / "clone")
    command.directory = clone  # a folder in which nobody has run `import`
    write(command, {".env.example": "# ours\nAPI_KEY=sample\nDATABASE_URL=\nPORT=3000\n"})
    return command


def test_setup_starts_from_the_example_and_asks_only_for_secrets(clone: CommandLine) -> None:
    assert clone.fw("setup --dry-run --json").json()["left_out"] == ["API_KEY", "DATABASE_URL"]
    assert not (clone.directory / ".env").exists()
    clone.fw("setup API_KEY", stdin=SECRET)
    clone.fw("setup DATABASE_URL", stdin=_URL)
    head, key, _, port = read(clone, ".env").splitlines()[2:]
    assert head == "# ours"
    assert key.startswith("# API_KEY=fw://") is True
    assert port == "PORT=3000"
    assert run_env(clone) == {"API_KEY": SECRET, find_reference(clone, ".env", "DATABASE_URL"): _URL, "PORT": "3000"}


def test_sample_values_need_no_entry_and_cause_no_warning(clone: CommandLine) -> None:
    write(clone, {".env": "API_KEY=sample\n"})
    done = clone.fw("run -- printenv API_KEY", env={"DATABASE_URL": "of-ci"}, status=1)  # from printenv
    assert (done.out, done.err) == (b"", "")
    clone.fw("set API_KEY", stdin=SECRET)
    done = clone.fw("run -- printenv API_KEY", env={"DATABASE_URL": "of-ci"})
    assert (done.text, done.err) == (f"{SECRET}\n", "")


def test_explain_lists_the_environment_first_if_it_wins(command: CommandLine) -> None:
    import_files(command, {".env": f"API_TOKEN={SECRET}\n"})
    assert b"2. the environment ($API_TOKEN) was not checked" in command.fw("project explain API_TOKEN").out
    command.env["API_TOKEN"] = OTHER
    assert b"1. the environment ($API_TOKEN) has the value" in command.fw("project explain API_TOKEN").out
