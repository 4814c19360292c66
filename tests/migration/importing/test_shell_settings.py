"""`import` names the settings of direnv and mise. test_outer_readers.py follows the advice with the real direnv."""

import pytest

from .in_process import ImportProject
from .workshop import NEXT, OTHER, SECRET, read, write

pytestmark = pytest.mark.external

TOKEN = f"API_TOKEN={SECRET}\n"
MISE = '[env]\n_.file = ".env"\n'


@pytest.mark.parametrize(
    ("files", "row", "advice"),
    [
        ({".envrc": "dotenv"}, ".envrc (direnv)", "`fw run -- direnv exec . COMMAND`, or make `use factorywager`"),
        ({".envrc": "dotenv\nuse factorywager", "a.sh": ". ./.env"}, ".envrc (direnv)", "the file's first line"),
        ({"mise.toml": MISE}, "mise.toml (mise)", "`fw run -- mise exec -- COMMAND`"),
        ({".mise.toml": '[env._]\nfile = ".env"'}, ".mise.toml (mise)", "`fw run -- mise exec -- COMMAND`"),
    ],
)
def test_import_lists_direnv_and_mise_and_does_not_call_them_checked(
    shop: ImportProject, files: dict[str, str], row: str, advice: str
) -> None:
    write(shop, {".env": TOKEN, **NEXT, **files})
    output = shop.fw("import").unwrapped
    assert row in output
    assert "checked that" not in output
    assert "as text" not in output
    assert advice in shop.fw("import --dry-run").unwrapped


@pytest.mark.parametrize(
    ("file", "settings", "text"),
    [
        (".env.development", ".envrc", "dotenv .env.development"),
        (".env", ".envrc", 'dotenv\nexport HEADER="Bearer $API_TOKEN"'),
        (".env", ".envrc", "strict_env\ndotenv\nenv_vars_required PORT API_TOKEN"),
        (".env", "mise.toml", MISE + 'HEADER = "Bearer {{env.API_TOKEN}}"'),
    ],
)
def test_import_warns_if_fw_run_cannot_repair_what_direnv_or_mise_has_read(
    shop: ImportProject, file: str, settings: str, text: str
) -> None:
    write(shop, {file: TOKEN, settings: text})
    output = shop.fw("import", file).unwrapped
    assert f"warning: {settings}: " in output
    assert f"reads {file} before `fw run` starts" in output


def test_import_does_not_list_an_envrc_that_starts_with_the_hook(shop: ImportProject) -> None:
    write(shop, {".env": TOKEN, ".envrc": "use factorywager\ndotenv\nexport HEADER=$API_TOKEN"})
    assert "direnv" not in shop.fw("import").unwrapped


@pytest.mark.parametrize(
    ("name", "start"), [(".envrc.local", "export "), (".envrc.private", "export "), ("mise.local.toml", "[env]\n")]
)
def test_import_and_check_name_a_secret_in_the_personal_settings_of_direnv_or_mise(
    shop: ImportProject, name: str, start: str
) -> None:
    line = f'MAIL_TOKEN="{OTHER}"\n'
    write(shop, {".env": TOKEN, name: start + line, ".envrc.example": line})
    for command in ("import", "check"):
        output = shop.fw(command).unwrapped
        assert f"{name} has " in output
        assert "MAIL_TOKEN in plaintext" in output
        assert ".envrc.example has" not in output


def test_import_moves_the_secrets_of_envrc_local_beside_an_envrc_with_commands(shop: ImportProject) -> None:
    write(shop, {".envrc": "source_env_if_exists .envrc.local\n", ".envrc.local": f"export {TOKEN}"})
    shop.fw("import .envrc.local")
    assert read(shop, ".envrc.local").startswith("export API_TOKEN=fw://")
    assert shop.fw("get API_TOKEN").text.strip() == SECRET
