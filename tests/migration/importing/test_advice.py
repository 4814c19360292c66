"""What `import` says about the secrets that it cannot move, and that following its advice works."""

import pytest

from .workshop import NEXT, OTHER, SECRET, import_files, run_env, write


@pytest.mark.external
def test_import_summary_counts_non_secret_settings_only_in_files_that_have_secrets(command):
    files = {".env": f"API_TOKEN={SECRET}\nPORT=1\n", ".env.local": "HOST=a\nDEBUG=1\n"}
    assert "Found 1 secret in .env (1 setting will stay)" in import_files(command, files)


@pytest.mark.external
def test_import_lists_blank_secrets_to_fill_in_and_not_as_settings(command):
    files = {
        ".env": f"API_TOKEN={SECRET}\nSTRIPE_KEY=\nMAIL_PASSWORD=changeme\nAUTH_SECRET=your-secret-here\nPORT=1\n",
    }
    output = import_files(command, files)
    assert "(1 setting will stay)" in output
    assert "Fill in a secret:    fw set STRIPE_KEY  (and 2 more)\n" in output
    command.fw("set AUTH_SECRET", stdin=OTHER)
    assert run_env(command)["AUTH_SECRET"] == OTHER


@pytest.mark.external
@pytest.mark.parametrize("line", ["AZURE_OPENAI_SEED=", "EXTERNAL_AUTH=none", "EXTERNAL_AUTH=None"])
def test_import_does_not_ask_to_fill_in_a_setting_with_a_secret_s_name(shop, line):
    write(shop, {".env": f"API_TOKEN={SECRET}\n{line}\nMAIL_PASSWORD=\n"})
    assert "Fill in a secret: fw set MAIL_PASSWORD Undo" in shop.fw("import").unwrapped


@pytest.mark.external
@pytest.mark.parametrize(("host", "start"), [("db", "docker compose up"), ("localhost", "python manage.py runserver")])
def test_import_suggests_compose_if_a_moved_url_names_one_of_its_services(shop, host, start):
    compose = "services:\n  web:\n    build: .\n    environment: [DATABASE_URL]\n  db:\n    image: postgres\n"
    write(shop, {"manage.py": "import django", "compose.yaml": compose})
    write(shop, {".env": f"DATABASE_URL=postgres://app:{SECRET}@{host}:5432/shop\n"})
    assert f"fw run -- {start}" in shop.fw("import").unwrapped


def test_import_suggests_fw_set_with_the_profile_of_the_file_that_has_a_blank_secret(command):
    files = {
        ".env": "API_TOKEN=\n",
        ".env.local": f"API_TOKEN={SECRET}\n",
        ".env.production": f"API_TOKEN={OTHER}\nSTRIPE_KEY=\n",
    }
    output = import_files(command, files, *files)
    assert [line for line in output.splitlines() if line.startswith("Fill")] == [
        "Fill in a secret:    fw set STRIPE_KEY --profile production",
    ]


@pytest.mark.parametrize(
    ("project", "advice", "corrected"),
    [
        (NEXT, "write \\$ in place of each $;", f"{SECRET}\\$word"),
        ({"Gemfile": 'gem "dotenv"\n'}, "single quotes, as in API_TOKEN='...';", f"'{SECRET}$word'"),
    ],
    ids=["next", "ruby"],
)
def test_import_explains_how_to_escape_a_dollar_sign_and_then_moves_the_secret(command, project, advice, corrected):
    assert advice in import_files(command, {**project, ".env": f"API_TOKEN={SECRET}$word\n"}, status=20)
    import_files(command, {".env": f"API_TOKEN={corrected}\n"})
    assert command.fw("get API_TOKEN").text == f"{SECRET}$word\n"
