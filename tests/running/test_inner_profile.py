"""`fw run` stops or warns if a package script selects a profile that nothing below it will load."""

import json

import pytest

from harness.command_line import CommandLine
from migration.importing.workshop import OTHER, SECRET, import_files, write

pytestmark = pytest.mark.posix("a shell script in the place of npm")


def _import_project(command: CommandLine, script: str, code: str = "") -> None:
    files = {".env": f"API_TOKEN={SECRET}\n", ".env.production": f"API_TOKEN={OTHER}\n"}
    write(command, {"app.js": code})
    import_files(command, files, *files)
    scripts = {"live": script, "other": "FACTORYWAGER_PROFILE=staging node app.js"}
    write(command, {"package.json": json.dumps({"scripts": scripts}), "bin/npm": "#!/bin/sh\necho $API_TOKEN\n"})
    (command.directory / "bin/npm").chmod(0o755)


def test_run_refuses_a_script_that_only_starts_node_for_a_deployment(command: CommandLine) -> None:
    _import_project(command, "FACTORYWAGER_PROFILE=production node app.js")
    done = command.fw("run -- npm run live", env={"PATH": str(command.directory / "bin")}, status=12)
    assert done.text == ""
    assert "`fw run --profile production`" in done.err


def test_run_starts_such_a_script_if_the_app_loads_the_profiles_file(command: CommandLine) -> None:
    code = "require('dotenv').config({ path: '.env.production' })"
    _import_project(command, "FACTORYWAGER_PROFILE=production node app.js", code)
    command.fw("run -- npm run live", env={"PATH": str(command.directory / "bin")})


@pytest.mark.parametrize(
    ("script", "options", "is_warned"),
    [
        ("FACTORYWAGER_PROFILE=production python app.py", [], True),
        ("FACTORYWAGER_PROFILE=production node app.js && node other.js", [], True),
        ("cross-env FACTORYWAGER_PROFILE='production' node app.js", [], True),
        ("FACTORYWAGER_PROFILE=production node app.js", ["--profile", "production"], False),
        ("FACTORYWAGER_PROFILE=production fw run -- node app.js", [], False),
        ("node app.js", [], False),
    ],
)
def test_run_warns_if_a_script_sets_another_profile_without_fw(
    command: CommandLine, script: str, options: list[str], is_warned: bool
) -> None:
    _import_project(command, script)
    done = command.fw("run", *options, "--", "npm", "run", "live", env={"PATH": str(command.directory / "bin")})
    assert done.text.strip() == (OTHER if options else SECRET)
    assert ("fw run --profile production" in done.err) == is_warned
    assert bool(done.err) == is_warned
