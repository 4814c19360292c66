"""A project whose only dotenv file is a profile's, such as ``.env.development.local``."""

import re

import pytest

from harness.command_line import CommandLine

from .in_process import ImportProject
from .workshop import NEXT, OTHER, SECRET, import_files, run_env

LOADS_SECRETS = {"app.py": "from dotenv import load_dotenv\nload_dotenv('.env.secrets')\n"}
LAYOUTS = [(NEXT, ".env.development.local"), (NEXT, ".env.development"), (LOADS_SECRETS, ".env.secrets")]


@pytest.mark.parametrize(("code", "file"), LAYOUTS)
@pytest.mark.external
def test_get_advises_the_profile_that_has_the_secret(shop: ImportProject, code: dict[str, str], file: str) -> None:
    shop.import_files({**code, file: f"API_KEY={SECRET}\n"}, f"import {file}")
    output = shop.fw("get API_KEY", status=3).unwrapped
    assert "fw set" not in output
    assert shop.fw(re.findall("`fw ([^`]*)`", output)[0]).unwrapped == SECRET


@pytest.mark.external
def test_get_advises_set_if_another_profile_is_selected(shop: ImportProject) -> None:
    files = {**NEXT, ".env.development": f"API_KEY={SECRET}\n", ".env.staging": f"MAIL_TOKEN={OTHER}\n"}
    shop.import_files(files, "import .env.development .env.staging")
    assert "`fw set API_KEY --profile staging`" in shop.fw("get API_KEY --profile staging", status=3).unwrapped


@pytest.mark.external
def test_list_reports_an_empty_default_profile_and_points_to_the_profile_with_secrets(shop: ImportProject) -> None:
    shop.import_files({**NEXT, ".env.development": f"API_KEY={SECRET}\n"}, "import .env.development")
    output = shop.fw("list").unwrapped
    assert "No secrets in the profile default" in output
    assert "the secrets of the profile development" in output


@pytest.mark.external
def test_set_without_a_profile_changes_development_s_value_and_leaves_production_s(shop: ImportProject) -> None:
    files = {**NEXT, ".env.development": f"API_KEY={SECRET}\n", ".env.production": f"API_KEY={SECRET}2\n"}
    shop.import_files(files, "import .env.development .env.production")
    assert "warning" not in shop.fw("set API_KEY", stdin=OTHER).err
    assert shop.fw("get API_KEY --profile development").unwrapped == OTHER
    assert shop.fw("get API_KEY --profile production").unwrapped == f"{SECRET}2"
    shop.fw("get API_KEY", status=3)

    shop.fw("set API_KEY --profile default", stdin=SECRET)
    shop.fw("set API_KEY", stdin=f"{OTHER}2")
    assert shop.fw("get API_KEY").unwrapped == f"{OTHER}2"


@pytest.mark.parametrize(("code", "file"), [(NEXT, ".env.production"), LAYOUTS[2]])
def test_set_without_the_profile_warns_and_suggests_delete(
    command: CommandLine, code: dict[str, str], file: str
) -> None:
    import_files(command, {**code, file: f"API_KEY={SECRET}\n"}, file)
    done = command.fw("set API_KEY", stdin=OTHER)
    assert f"overrides that of {file}; run `fw delete API_KEY`" in done.err

    command.fw("delete API_KEY --yes")
    assert list(run_env(command).values()) == [SECRET]


def test_set_gives_no_override_warning_if_only_env_test_has_the_secret(command: CommandLine) -> None:
    import_files(command, {**NEXT, ".env.test": f"API_KEY={SECRET}\n"}, ".env.test")
    done = command.fw("set API_KEY", stdin=OTHER)
    assert "overrides that of" not in done.err
