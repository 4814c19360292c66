"""Projects with several dotenv files: after the import, each loader still applies its own precedence."""

import pytest

from factorywager.project.dotenv.syntax.loaders import LOADERS
from harness.command_line import CommandLine
from harness.imported import Project, make_secret
from harness.loader_apps import APPS, LAYERED_APPS
from harness.loaders import DOTENV_NESTED, MODES, MODULES, build_environment, find_node

pytestmark = pytest.mark.long

CALLER = dict.fromkeys(("API_TOKEN", "BOTH_SECRET", "LOCAL_SECRET", "MODE_SECRET", "DB_PASSWORD"), "from-the-caller")
PRELOADED = {"dotenv", "dotenv-flow"}


def _list_situations() -> dict[str, dict[str, str]]:
    return {**{mode: build_environment(mode) for mode in MODES}, "caller": CALLER}


def _write_lines(lines: dict[str, str], file: str) -> str:
    """A file in which ``%s`` is a value that only this line has."""
    return "".join(f"{key}={text.replace('%s', make_secret(file + key))}\n" for key, text in lines.items())


@pytest.mark.sampled(1)
@pytest.mark.parametrize("name", LAYERED_APPS)
def test_local_and_mode_files_keep_their_precedence(name: str, command: CommandLine) -> None:
    app = LAYERED_APPS[name]
    syntax = LOADERS[app.probe.row].syntax
    special = {
        "QUOTED_SECRET": '"it\'s # %s"',
        "JSON_SECRET": '\'{"key": "%s"}\'',
        "DOLLAR_SECRET": "pa\\$word%s" if syntax in ("expand", "bun") else "'pa$word%s'",
        **({} if syntax == "ruby" else {"PEM_PRIVATE_KEY": '"-----BEGIN KEY-----\n%s\n-----END KEY-----"'}),
    }
    same = make_secret("same")
    secrets = {
        ".env": {
            "API_TOKEN": "%s",
            "BOTH_SECRET": "%s",
            "MODE_SECRET": "%s",
            "DB_PASSWORD": "%s",
            "REPLICA_PASSWORD": "%s",
            **special,
        },
        ".env.local": {"BOTH_SECRET": "%s", "LOCAL_SECRET": "%s", "REPLICA_PASSWORD": special["DOLLAR_SECRET"]},
    }
    others = {
        ".env": {
            "SAME_SECRET": same,
            "API_URL": "http://localhost:8000",
            "DATABASE_URL": "postgres://app:${DB_PASSWORD}@localhost/app",
            "REPLICA_URL": "postgres://app:${REPLICA_PASSWORD}@replica/app",
        },
        ".env.local": {"SAME_SECRET": same, "PORT": "3001"},
        ".env.test": {"MODE_SECRET": "%s", "API_URL": "http://test.example", **dict.fromkeys(special, "dummy")},
        ".env.production": {
            "MODE_SECRET": "%s",
            "API_URL": "https://shop.example",
        },
    }
    lines = {file: {**secrets.get(file, {}), **others[file]} for file in others}
    files = {file: _write_lines(lines[file], file[4:]) for file in lines}
    project = Project(command, {**app.files, **files}, {key for each in lines.values() for key in each})
    before = project.record(app.probe, _list_situations())
    assert before["development"]["BOTH_SECRET"] == make_secret(".localBOTH_SECRET")
    if name != "pydantic-settings":  # which has no modes
        assert before["production"]["MODE_SECRET"] == make_secret(".productionMODE_SECRET")

    moved = {f"{file} {key}": make_secret(file[4:] + key) for file in secrets for key in secrets[file]}
    project.run_import(moved={**moved, "SAME_SECRET": same})

    assert project.find_differences() == ""
    assert project.has_preload() == (name in PRELOADED)
    assert (project.root / ".env.test").read_text() == files[".env.test"]
    alone = project.read(app.probe, through_fw=False)
    found = [alone[key] for file in secrets for key in secrets[file] if alone[key]]
    assert all(value.startswith("${FW_") for value in found)
    assert bool(found) == (name in PRELOADED)

    if name in ("next", "dotenv", "symfony"):  # a second import, of a mode file
        project.run_import(".env.production", moved={"MODE_SECRET": make_secret(".productionMODE_SECRET")})
        assert project.find_differences() == ""


def test_env_test_in_a_subfolder_still_overrides_real_secrets_in_tests_after_import(command: CommandLine) -> None:
    moved = {"API_TOKEN": make_secret("API_TOKEN"), "SESSION_SECRET": make_secret("SESSION_SECRET")}
    files = {
        **APPS["dotenv"].files,
        ".env": "".join(f"{key}={value}\n" for key, value in moved.items()),
        "test/.env.test": "API_TOKEN=dummy\n",
        "test/setup.js": 'require("dotenv").config({ path: ["test/.env.test", ".env"] });\n',
    }
    project = Project(command, files, moved)
    before = project.record(DOTENV_NESTED, _list_situations())
    assert before["test"] == {**moved, "API_TOKEN": "dummy"}
    project.run_import(moved=moved)
    assert project.find_differences() == ""
    assert project.read(DOTENV_NESTED, through_fw=False)["SESSION_SECRET"] is None


def test_vite_builds_the_same_production_bundle(command: CommandLine) -> None:
    moved = {"SENTRY_AUTH_TOKEN": make_secret("SENTRY_AUTH_TOKEN")}
    files = {
        **APPS["vite"].files,
        ".env": f"VITE_API_URL=http://localhost:8000\nSENTRY_AUTH_TOKEN={moved['SENTRY_AUTH_TOKEN']}\n",
        ".env.production": "VITE_API_URL=https://shop.example\n",
        "index.html": '<script type="module" src="/index.js"></script>\n',
        "index.js": "fetch(import.meta.env.VITE_API_URL);\n",
    }
    project = Project(command, files, moved)

    def build_bundle(*, through_fw: bool) -> str:
        words = [str(find_node()), str(MODULES / "vite/bin/vite.js"), "build"]
        project.start(words, build_environment("production"), through_fw=through_fw)
        (bundle,) = (project.root / "dist/assets").glob("*.js")
        text = bundle.read_text()
        bundle.unlink()
        return text

    before = build_bundle(through_fw=False)
    assert "https://shop.example" in before
    assert "localhost" not in before
    project.run_import(moved=moved)
    assert build_bundle(through_fw=True) == before
    assert not project.has_preload()
