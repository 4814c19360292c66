"""`export` in a shell and in a GitHub job: the selected profile decides, and the caller's settings survive."""

import re

import pytest

from factorywager.model.settings import DELIVERED_VARIABLE
from harness.command_line import CommandLine
from harness.runner import Result
from migration.importing.workshop import OTHER, SECRET, import_files, read, write

pytestmark = pytest.mark.external

_MAIL, _PAGER = "Mq2Hn8Xc4Lp7Rt1Yb5Zs", "Pz5Kd3Vb9Nm2Tg6Wq8Lx"
_FILES = {
    ".env": f"API_TOKEN={SECRET}\nMAIL_TOKEN={_MAIL}\nDB_HOST=localhost\nDB_ADDRESS=${{DB_HOST}}:5432\n",
    ".env.production": f"API_TOKEN={OTHER}\nPAGER_TOKEN={_PAGER}\nDB_HOST=db.example.com\nREGION=eu\n",
}
_LIVE_MAIL = "Vb4Nc8Qw2Ze6Ty1Uk9Hd"
_DEVELOPMENT = [SECRET, "localhost", "localhost:5432", "", ""]
_PRODUCTION = [OTHER, "db.example.com", "db.example.com:5432", _PAGER, "eu"]
_NAMES = ("API_TOKEN", "DB_HOST", "DB_ADDRESS", "PAGER_TOKEN", "REGION")
_SHOW = f"""sh -c 'echo "{",".join(f"${name}" for name in _NAMES)}"'"""


@pytest.fixture
def shop(command: CommandLine) -> CommandLine:
    production = f"{_FILES['.env.production']}MAIL_TOKEN={_LIVE_MAIL}\n"
    import_files(command, _FILES | {".env.production": production}, *_FILES)
    return command


def _run_script(shop: CommandLine, script: str) -> list[list[str]]:
    done = shop.shell(f"set -e\n{script}".replace("SHOW", _SHOW).replace("fw ", "factorywager "))
    return [line.split(",") for line in done.out.decode().splitlines()]


def _run_step(shop: CommandLine, options: str = "", **env: str) -> Result:
    """Export, and continue in the environment that the runner gives to the next step."""
    write(shop, {"job": ""})
    done = shop.fw("export --secrets --format github", *options.split(), env={"GITHUB_ENV": "job", **env})
    blocks = re.findall(r"^(\w+)<<(\S+)\n(.*?)\n\2$", read(shop, "job"), re.M | re.S)
    shop.env |= {name: value for name, _, value in blocks}
    return done


@pytest.mark.long
def test_run_in_a_later_ci_step_keeps_exported_values_unless_it_selects_a_profile(shop: CommandLine) -> None:
    script = "SHOW; fw run -- SHOW; fw run --profile production -- SHOW"
    _run_step(shop)
    assert _run_script(shop, script) == [_DEVELOPMENT, _DEVELOPMENT, _PRODUCTION]
    done = _run_step(shop, "--profile production")
    assert {*done.out.decode().split()} == {f"::add-mask::{value}" for value in (OTHER, _LIVE_MAIL, _PAGER)}
    assert _run_script(shop, script) == [_PRODUCTION] * 3
    assert _run_script(shop, "fw run --profile default -- SHOW") == [_DEVELOPMENT]
    assert "PAGER_TOKEN, REGION" in _run_step(shop, "--profile default").err
    assert _run_script(shop, script) == [_DEVELOPMENT, _DEVELOPMENT, _PRODUCTION]


def test_a_later_export_does_not_mix_two_profiles(shop: CommandLine) -> None:
    """If the job's store has the default profile's secrets, `export` gives those, as 1.5.0 did."""
    _run_step(shop, "--profile production")
    assert "replaces your own value of API_TOKEN" in _run_step(shop).err
    assert [shop.env[name] for name in _NAMES[:3]] == _DEVELOPMENT[:3]


def test_second_export_in_a_ci_job_updates_a_setting_edited_in_the_dotenv_file(command: CommandLine) -> None:
    files = {".env": f"API_TOKEN={SECRET}\nSITE=local\n", ".env.production": "SITE=live\n"}
    import_files(command, {**files, "requirements.txt": "python-dotenv\n"})
    _run_step(command, "--only SITE")
    write(command, {".env": read(command, ".env").replace("SITE=local", "SITE=edited")})
    _run_step(command)
    assert command.env["SITE"] == "edited"


def test_run_in_a_later_ci_step_uses_exported_values_without_access_to_their_store(shop: CommandLine) -> None:
    _run_step(shop, "--profile production --store vault")
    assert b"vault".hex() not in shop.env[DELIVERED_VARIABLE]  # the runner prints the variable
    shop.env["FACTORYWAGER_STORE"] = "memory"
    assert _run_script(shop, "fw run --profile production -- SHOW; fw run -- SHOW") == [_PRODUCTION] * 2
    shop.fw("run --profile default -- true", status=3)


@pytest.mark.long
def test_run_with_a_profile_replaces_an_exported_team_value_without_an_import(command: CommandLine) -> None:
    write(command, {"factorywager.toml": '[project]\nname = "shop"\n[secrets.API_TOKEN]\n[profiles.production]\n'})
    command.fw("team init ada")
    for profile, value in (("default", SECRET), ("production", OTHER)):
        command.fw("set API_TOKEN --store team --profile", profile, stdin=value)
    show = "fw run --profile production -- printenv API_TOKEN"
    assert _run_script(command, f'eval "$(fw export --secrets)"; {show}') == [[OTHER]]
    _run_step(command)
    assert _run_script(command, show) == [[OTHER]]


@pytest.mark.long
def test_second_export_in_a_shell_replaces_the_previous_profile_s_values(shop: CommandLine) -> None:
    exports = [f'eval "$(fw export --secrets {options})"; SHOW\n' for options in ("", "--profile production", "")]
    assert _run_script(shop, "".join(exports)) == [_DEVELOPMENT, _PRODUCTION, _DEVELOPMENT]


@pytest.mark.long
def test_export_keeps_previously_exported_variables_outside_its_selection(shop: CommandLine) -> None:
    script = 'eval "$(fw export --secrets --profile production)"\n'
    script += 'eval "$(fw export --only DB_HOST)"; SHOW; eval "$(fw export)"; SHOW'
    after_one, after_settings = _run_script(shop, script)
    assert after_one == [OTHER, "localhost", "db.example.com:5432", _PAGER, "eu"]
    assert after_settings == [OTHER, "localhost", "localhost:5432", _PAGER, ""]


@pytest.mark.long
@pytest.mark.parametrize("options", ["--secrets", ""])
def test_shell_export_keeps_a_non_secret_setting_that_the_caller_has_set(shop: CommandLine, options: str) -> None:
    script = f'export DB_HOST=ci-db; fw run -- SHOW; eval "$(fw export {options})"; SHOW'
    with_run, with_export = _run_script(shop, script)
    assert with_run[1:3] == with_export[1:3] == ["ci-db", "ci-db:5432"]


def test_export_keeps_the_caller_s_setting_in_ci_formats_but_ignores_it_in_json_and_docker(shop: CommandLine) -> None:
    shop.env["DB_HOST"] = "ci-db"
    assert b"DB_HOST" not in shop.fw("export --format gitlab").out
    assert shop.fw("export --json").json() == {"DB_HOST": "localhost", "DB_ADDRESS": "localhost:5432"}
    assert b"DB_HOST=localhost\n" in shop.fw("export --format docker").out
    assert "skipped DB_HOST" in _run_step(shop).err
    assert (shop.env["DB_HOST"], shop.env["DB_ADDRESS"]) == ("ci-db", "ci-db:5432")


def test_export_warns_if_it_overrides_the_caller_s_own_value_of_a_secret(shop: CommandLine) -> None:
    assert "your own value of API_TOKEN" in shop.fw("export --secrets", env={"API_TOKEN": "mine"}).err
    assert shop.fw("export --secrets", env={"API_TOKEN": SECRET}).err == ""


def test_a_shell_export_stops_at_a_secret_that_the_profile_lacks_and_a_file_skips_it(command: CommandLine) -> None:
    import_files(command, _FILES, *_FILES)
    words = ("export", "--profile", "production")
    assert "MAIL_TOKEN" not in command.fw(*words, "--secrets", "--format", "json").json()
    done = command.fw(*words, "--secrets", status=3)
    assert done.text == ""
    assert set(re.findall(r"\w+_TOKEN", done.err)) == {"MAIL_TOKEN"}
    assert "MAIL_TOKEN" not in command.fw(*words).err
    assert "MAIL_TOKEN" not in command.fw(*words, "--secrets", "--except", "MAIL_TOKEN").err
    assert _MAIL in command.fw("export --secrets --profile default,production").text


@pytest.mark.parametrize(("line", "status"), [("export --secrets --format dotenv", 0), ("inject template", 3)])
def test_redirecting_to_a_dotenv_file_warns_of_its_settings(shop: CommandLine, line: str, status: int) -> None:
    write(shop, {"template": "DB_HOST={{ DB_HOST }}\n"})
    done = shop.shell(f"factorywager {line} > .env", status=status)
    assert "the shell emptied .env " in done.err, done.err


@pytest.mark.long
def test_export_to_another_file_or_with_output_keeps_the_settings(shop: CommandLine) -> None:
    export = "fw export --secrets --format dotenv"
    _run_script(shop, f"{export} > .env.docker; {export} -o .env --force")
    assert read(shop, ".env") == read(shop, ".env.docker")
    assert {f"API_TOKEN={SECRET}", "DB_HOST=localhost"} <= {*read(shop, ".env").splitlines()}
