"""Like `fw run`, the library warns if a profile gets development's settings because its own file is missing."""

import sys

import pytest

CALLS = {
    "resolve": "from factorywager.blocking import resolve; print(resolve('REGION'))",
    "dotenv": "from factorywager.contrib.dotenv import dotenv_values; print(dotenv_values('.env')['REGION'])",
}


@pytest.mark.parametrize("call", CALLS)
def test_the_library_warns_once_of_a_missing_profile_file(command, tmp_path, call):
    (tmp_path / ".env").write_text("API_TOKEN=dev-5Hd1cV82nPq6\nREGION=dev\n")
    (tmp_path / ".env.production").write_text("API_TOKEN=live-9Sd4cX15kLm4\nREGION=live\n")
    command.fw("import .env .env.production")
    program = f'{sys.executable} -c "{CALLS[call]}"'
    done = command.shell(f"FACTORYWAGER_PROFILE=production {program}")
    assert (done.text, done.err) == ("live\n", "")
    (tmp_path / ".env.production").unlink()
    for prefix in ("FACTORYWAGER_PROFILE=production", "factorywager run --profile production --"):
        assert command.shell(f"{prefix} {program}").err.count(".env.production not found") == 1
