"""Many programs have an ``--env-file``, and only some of them look at the environment."""

import json

import pytest

from .dotenv_readers import find_loaders, package
from .in_process import ImportProject
from .workshop import OTHER, SECRET, read, write

pytestmark = pytest.mark.external

LINE = f"API_TOKEN={SECRET}\n"
SUPABASE = {"supabase/config.toml": 'project_id = "shop"\n'}
UPLOAD = "supabase secrets set --env-file .env"


@pytest.mark.parametrize(
    ("script", "loaders"),
    [
        ("node --watch --env-file=.env a.js", "node"),
        ("npx tsx watch --env-file .env a.ts", "node"),
        ("nodemon --env-file=.env a.js", "node"),
        ("nest start --env-file .env", "node"),
        ("$NODE --env-file=.env a.js", "node"),
        ("uv run node --env-file=.env a.js", "node"),
        ("uv run --env-file .env app.py", "uv"),
        ("uv run uvicorn app:app --env-file .env", "python-dotenv"),
        ("uv run uploader --env-file .env", ""),
        ("bunx uploader --env-file .env", ""),
        ("NODE_ENV=production node_modules/.bin/uploader --env-file .env", ""),
    ],
)
def test_the_option_counts_as_a_loader_only_for_a_known_program(tmp_path, script, loaders):
    assert find_loaders(tmp_path, {"package.json": package(dev=script)}) == loaders


@pytest.mark.parametrize(
    ("file", "settings"),
    [
        (".vscode/launch.json", {"configurations": [{"runtimeArgs": ["--env-file=.env"]}]}),
        ("project.json", {"targets": {"serve": {"options": {"runtimeArgs": ["--inspect", "--env-file=.env"]}}}}),
        ("nodemon.json", {"args": ["--env-file=.env"]}),
    ],
)
def test_settings_that_pass_the_option_to_node_count_as_node(tmp_path, file, settings):
    assert find_loaders(tmp_path, {file: json.dumps(settings, indent=2)}) == "node"


@pytest.mark.parametrize("needs", [(), ("next",)])
def test_import_names_a_script_with_an_unknown_program_once_and_claims_no_check(shop: ImportProject, needs):
    write(shop, {"package.json": package(*needs, deploy="uploader --env-file .env"), ".env": LINE})
    output = shop.fw("import").unwrapped
    assert "warning: package.json passes .env to a program that may read only the file" in output
    assert "Moved 1 secret." in output
    assert "as text" not in output


def test_an_unknown_program_gets_no_reference_that_it_could_upload(shop: ImportProject):
    files = {"package.json": package(deploy="uploader --env-file .env"), ".env.test": "API_TOKEN=test\n"}
    shop.import_files({**files, ".env": LINE})
    assert "${FW_" not in read(shop, ".env")


@pytest.mark.parametrize(
    ("files", "file"),
    [
        ({"package.json": package(deploy=UPLOAD)}, ".env"),
        ({"package.json": package("next", dev="npx supabase functions serve --env-file .env.local")}, ".env.local"),
        (SUPABASE, "supabase/functions/.env"),
    ],
)
def test_the_secrets_of_supabase_s_functions_stay_in_their_file(shop: ImportProject, files, file):
    write(shop, {**files, file: LINE})
    output = shop.fw("import", file, status=20).unwrapped
    assert f"API_TOKEN stays in {file}: " in output
    assert "Supabase" in output
    assert read(shop, file) == LINE


def test_import_moves_the_app_s_secrets_and_does_not_suggest_the_file_of_supabase_s_functions(shop: ImportProject):
    others = {"supabase/functions/.env": f"MAIL_TOKEN={OTHER}\n", "tools/.env": f"MAIL_TOKEN={OTHER}\n"}
    write(shop, {**SUPABASE, **others, "package.json": package("next"), ".env": LINE})
    output = shop.fw("import").unwrapped
    assert "checked that Next.js gets the same values" in output
    assert "Import more files: fw import tools/.env Undo" in output


def test_check_names_the_secrets_that_have_left_a_file_which_supabase_uploads(shop: ImportProject):
    shop.import_files({"package.json": package("next"), ".env": LINE})
    write(shop, {"package.json": package("next", deploy=UPLOAD)})
    assert "API_TOKEN: package.json passes .env to Supabase" in shop.fw("check").unwrapped


def test_a_supabase_command_that_is_only_printed_keeps_no_secret(shop: ImportProject):
    shop.import_files({"setup.sh": f'echo "Now run {UPLOAD}"\n', ".env": LINE})
    assert SECRET not in read(shop, ".env")
