"""A command that exports a profile reports every value that is not the profile's own."""

import pytest

from factorywager.errors import ConflictError
from harness.colleagues import DEVELOPMENT, LIVE, Colleague
from harness.loader_apps import APPS

pytestmark = pytest.mark.external

PRODUCTION = "--profile production"
EXPORT = f"export --secrets {PRODUCTION} --format json"
CONFLICT = ConflictError.exit_status
URL = "DB_URL=postgres://app:${DB_PASSWORD}@${DB_HOST}/shop"


def write_files(user, files):
    for name, text in files.items():
        path = user.directory / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(f"{text}\n")


@pytest.fixture
def ada(tmp_path):
    """Production has only a password of its own, and no file."""
    ada = Colleague(tmp_path, "ada")
    ada.git("init -q")
    write_files(ada, {".env": f"DB_PASSWORD={DEVELOPMENT}\nAPI_KEY=key{DEVELOPMENT}\nDB_HOST=localhost"})
    ada.fw("import --yes")
    with (ada.directory / "factorywager.toml").open("a") as manifest:
        manifest.write('[profiles.production]\ninherits = ["default"]\n')
    ada.fw(f"set DB_PASSWORD {PRODUCTION}", stdin=LIVE)
    return ada


def test_a_file_for_a_profile_gets_no_development_secret_unless_default_is_named(ada):
    write_files(ada, {"template": "{{ API_KEY }} {{ DB_PASSWORD }}"})
    exports = [f"export --secrets --format {name} -o {name}" for name in ("sh", "dotenv")]
    for line in (*exports, "export --secrets --format json --only API_KEY", "project inject template"):
        done = ada.fw(f"{line} {PRODUCTION}", status=3)
        assert f"`fw set API_KEY {PRODUCTION}`" in done.err
        assert "inherited" not in ada.fw(f"{line} --profile default,production").err
    assert DEVELOPMENT in (ada.directory / "dotenv").read_text()
    assert "DB_HOST" in (ada.directory / "dotenv").read_text()

    assert ada.fw(f"{EXPORT} --except DB_HOST --except API_KEY").err == ""
    assert ada.fw("export --secrets --format json").err == ""
    ada.fw(f"export {PRODUCTION} --format json")  # the settings need no secret


def test_a_shell_and_forwarding_get_no_development_secret_and_a_shell_warns_of_its_settings(ada):
    for line in (f"export --secrets {PRODUCTION}", f"project forward {PRODUCTION} ../socket true"):
        assert f"`fw set API_KEY {PRODUCTION}`" in ada.fw(line, status=3).err
    ada.fw(f"set API_KEY {PRODUCTION}", stdin=LIVE)
    messages = ada.fw(f"export --secrets {PRODUCTION}").err
    assert "warning: production gets DB_HOST from .env; set each one in .env.production\n" in messages


def test_an_export_for_a_profile_leaves_out_the_settings_of_an_untracked_dotenv_file(ada):
    ada.fw(f"set API_KEY {PRODUCTION}", stdin=LIVE)
    write_files(ada, {".env.production": "REGION=eu"})
    done = ada.fw(EXPORT)
    assert done.json() == {"API_KEY": LIVE, "DB_PASSWORD": LIVE, "REGION": "eu"}
    assert "skipped DB_HOST, which only your .env sets" in done.err
    ada.fw(f"export --secrets {PRODUCTION} -o ../script")
    script = (ada.directory.parent / "script").read_text()
    assert "REGION" in script
    assert "localhost" not in script

    assert ada.fw(f"{EXPORT} --only DB_HOST").json() == {"DB_HOST": "localhost"}
    ada.git("add -f .env")
    assert ada.fw(EXPORT).json()["DB_HOST"] == "localhost"


@pytest.mark.parametrize(
    ("file", "line", "fix"),
    [
        (".env.production", URL, "set DB_HOST in .env.production"),
        (".env", URL.replace("${DB_HOST}", "localhost:5432"), f"`fw set DB_URL {PRODUCTION}`"),
    ],
)
def test_a_file_never_has_productions_password_with_developments_host(ada, file, line, fix):
    with (ada.directory / file).open("a") as dotenv:
        dotenv.write(f"{line}\n")
    write_files(ada, {"template": "{{ DB_URL }}"})
    export = f"{EXPORT} --except API_KEY"
    for command in (export, f"project inject template {PRODUCTION}"):
        assert fix in ada.fw(command, status=CONFLICT).err

    if file == ".env":
        ada.fw(f"set DB_URL {PRODUCTION}", stdin=f"postgres://app:{LIVE}@live/shop")
    else:
        write_files(ada, {file: f"DB_HOST=live\n{URL}"})
    assert ada.fw(export).json()["DB_URL"] == f"postgres://app:{LIVE}@live/shop"


def test_a_shell_export_leaves_a_setting_of_an_unimported_local_file_to_the_loader(tmp_path):
    ada = Colleague(tmp_path, "ada")
    write_files(ada, {**APPS["next"].files, ".env": f"API_KEY={DEVELOPMENT}\nPORT=1\nNAME=shop"})
    ada.fw("import --yes")
    write_files(ada, {".env.local": "PORT=2"})
    for line in ("export", "export --secrets"):
        done = ada.fw(line)
        assert "PORT=" not in done.text
        assert "NAME=" in done.text
        assert "warning" not in done.err


def test_export_reports_an_inherited_input_of_a_built_value(ada):
    write_files(ada, {".env.production": URL})
    line = f"{EXPORT} --only DB_URL"
    assert "warning: production gets DB_HOST (in DB_URL) from .env;" in ada.fw(line).err
    ada.git("add -f .env")
    assert ada.fw(line).err == "The profile production gets DB_HOST (in DB_URL) from .env, which git tracks.\n"


def test_export_and_push_warn_of_base_dotenv_values_even_if_the_profile_inherits_nothing(ada):
    manifest = ada.directory / "factorywager.toml"
    manifest.write_text(manifest.read_text().replace('inherits = ["default"]', ""))
    write_files(ada, {".env.production": URL})
    assert "warning: production gets DB_HOST (in DB_URL) from .env;" in ada.fw(f"{EXPORT} --only DB_URL").err
    push = f"push command {PRODUCTION} --only DB_URL --yes -- tee {{name}}"
    assert "built from the inherited DB_HOST" in ada.fw(push).text


def test_export_advises_fw_set_for_an_inherited_plaintext_secret(ada):
    with (ada.directory / ".env").open("a") as file:
        file.write(f"MAIL_PASSWORD=mail{DEVELOPMENT}\n")
    line = f"{EXPORT} --only MAIL_PASSWORD"
    assert f"run `fw set NAME {PRODUCTION}`" in ada.fw(line).err
    ada.fw(f"set MAIL_PASSWORD {PRODUCTION}", stdin=LIVE)
    done = ada.fw(line)
    assert LIVE in done.text
    assert done.err == ""


def test_export_reports_values_from_manifest_defaults_and_the_shell(ada):
    with (ada.directory / "factorywager.toml").open("a") as manifest:
        manifest.write('[secrets.DEBUG]\nsecret = false\ndefault = "1"\n')
    line = f"{EXPORT} --only DEBUG"
    assert ada.fw(line).err == "The profile production gets DEBUG from the manifest's defaults.\n"
    assert "warning: production gets DEBUG from your shell" in ada.fw(line, env={"DEBUG": "2"}).err
    assert ada.fw(line, env={"DEBUG": "2", "CI": "1"}).err.startswith("The profile production gets DEBUG from this job")
    ada.fw("set DEBUG", stdin="3")
    assert "warning: production has no value of its own for DEBUG" in ada.fw(line).err


def test_run_on_a_server_advises_adding_missing_settings_to_the_profile_s_file(ada):
    (ada.directory / ".env").unlink()
    write_files(ada, {".env.example": "DEBUG=true"})
    ada.fw(f"set API_KEY {PRODUCTION}", stdin=LIVE)
    line = f"run {PRODUCTION} -- true"
    assert "lacks DEBUG, which .env.example lists; set each one in .env.production" in ada.fw(line).err
    assert ada.fw(line, env={"DEBUG": "false"}).err == ""


def test_run_on_a_server_suggests_fw_set_for_a_missing_secret(ada):
    ada.fw("delete API_KEY")
    (ada.directory / ".env").unlink()
    write_files(ada, {".env.example": "API_KEY=\nDEBUG=true"})
    line = f"run {PRODUCTION} -- printenv API_KEY DEBUG"
    assert f"`fw set API_KEY {PRODUCTION}`" in ada.fw(line, status=3).err
    ada.fw(f"set API_KEY {PRODUCTION}", stdin=LIVE)
    assert ada.fw(line, status=1).text.split() == [LIVE]  # printenv finds no DEBUG


def test_export_advises_storing_a_built_url_as_a_whole(tmp_path):
    ada = Colleague(tmp_path, "ada")
    files = {
        "package.json": APPS["next"].files["package.json"],
        ".env": f"DB_HOST=localhost\nDB_PASSWORD={DEVELOPMENT}\n{URL}",
        ".env.production": "DB_HOST=live",
        ".env.production.local": f"DB_PASSWORD={LIVE}",
    }
    write_files(ada, files)
    ada.fw("import --yes .env .env.production.local")
    advice = f"`fw set NAME {PRODUCTION}`"
    assert advice in ada.fw(EXPORT).err
    ada.fw(f"set DB_PASSWORD {PRODUCTION}", stdin=f"a${LIVE}")
    assert advice in ada.fw(EXPORT, status=3).err
    ada.fw(f"set DB_URL {PRODUCTION}", stdin=f"postgres://app:a${LIVE}@live/shop")
    done = ada.fw(EXPORT)
    assert f"app:a${LIVE}@live" in done.text
    assert done.err == ""


def test_export_warns_if_a_loader_would_keep_the_escaping_backslash(tmp_path):
    ada = Colleague(tmp_path, "ada")
    write_files(ada, {**APPS["django-environ"].files, **APPS["vite"].files, ".env": f"SECRET_KEY={DEVELOPMENT}"})
    ada.fw("import --yes")
    line = "export --secrets --format dotenv-expand"
    assert ada.fw(line).err == ""
    ada.fw("set SECRET_KEY", stdin=f"a${LIVE}")
    assert "warning: django-environ will read each $ in SECRET_KEY as \\$;" in ada.fw(line).err


def test_export_at_a_monorepo_root_stops_at_a_secret_that_an_apps_profile_lacks(tmp_path):
    ada = Colleague(tmp_path, "ada")
    ada.git("init -q")
    files = {
        "package.json": '{"workspaces": ["web"]}',
        "web/package.json": APPS["next"].files["package.json"],
        "web/.env": f"DB_PASSWORD={DEVELOPMENT}\nAPI_KEY=key\\${DEVELOPMENT}",  # only a reference can carry a $
        "web/.env.test": "API_KEY=",
        "web/.env.production": f"DB_PASSWORD={LIVE}",
        ".env.production": f"DEPLOY_TOKEN=root{LIVE}",
    }
    write_files(ada, files)
    ada.fw("import --yes .env.production web/.env web/.env.production")
    assert "API_KEY" in ada.fw(f"export --secrets {PRODUCTION}", status=3).err
