"""The start command for a file such as `.env.submit` has its profile, unless the project selects that mode itself."""

import json

import pytest

from harness.command_line import CommandLine

from .in_process import ImportProject
from .workshop import OTHER, SECRET, import_files, run_env, write

pytestmark = pytest.mark.external


def make_vite_project(**scripts: str) -> dict[str, str]:
    package = {"devDependencies": {"vite": "7"}, "scripts": {"dev": "vite", **scripts}}
    return {"package.json": json.dumps(package), ".env": f"API_TOKEN={SECRET}\n"}


def test_import_suggests_fw_run_with_profile_option_if_no_script_loads_the_imported_file(command: CommandLine) -> None:
    import_files(command, make_vite_project(submit="uploader"))
    write(command, {".env.submit": f"STORE_SECRET={OTHER}\n"})
    for options in ("--dry-run", "--yes"):
        output = command.fw(f"import .env.submit {options}").output
        assert "Start your app: fw run --profile default,submit -- npm run dev" in output
    assert run_env(command, "--profile", "default,submit").items() >= {("STORE_SECRET", OTHER), ("API_TOKEN", SECRET)}


def test_import_suggests_a_profile_alone_if_it_has_every_secret(command: CommandLine) -> None:
    import_files(command, make_vite_project(submit="uploader"))
    output = import_files(command, {".env.submit": f"API_TOKEN={OTHER}\n"}, ".env.submit")
    assert "Start your app: fw run --profile submit -- npm run dev" in output
    assert run_env(command, "--profile", "submit")["API_TOKEN"] == OTHER


@pytest.mark.parametrize(
    ("mode", "files"),
    [
        ("development", make_vite_project()),
        ("production", make_vite_project()),
        ("staging", make_vite_project(preview="vite build --mode staging")),
        ("staging", {**make_vite_project(), "Makefile": "preview:\n\tnpx vite build --mode=staging\n"}),
        ("staging", make_vite_project(seed="dotenvx run -f .env.staging -- node seed.js")),
    ],
)
def test_import_suggests_fw_run_without_profile_option_if_vite_loads_the_imported_file(
    shop: ImportProject, mode: str, files: dict[str, str]
) -> None:
    write(shop, {**files, f".env.{mode}": f"STORE_SECRET={OTHER}\n"})
    output = shop.fw(f"import .env .env.{mode}").unwrapped
    assert "Start your app: fw run -- npm run dev" in output
    assert "run --profile" not in output
