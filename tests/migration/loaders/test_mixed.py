"""Projects in which two loaders read the same ``.env``: one form of each line must serve both."""

import re
from typing import NamedTuple

import pytest

from harness.command_line import CommandLine
from harness.imported import Project, make_secret
from harness.loader_apps import APPS, write_package
from harness.loaders import PROBES, Probe

pytestmark = pytest.mark.long

SECRETS = {"API_TOKEN": "%s", "DB_PASSWORD": "%s", "QUOTED_SECRET": '"it\'s # %s"', "DOLLAR_SECRET": "'pa$word%s'"}
OTHERS = {"PORT": "3000", "DATABASE_URL": "postgres://app:${DB_PASSWORD}@localhost/app"}
SITUATIONS = {"plain": {}, "caller": {"API_TOKEN": "from-the-caller", "DB_PASSWORD": "part-from-caller"}}


class Mix(NamedTuple):
    """A project with several loaders, and the secrets that must stay in its file."""

    probes: tuple[Probe, ...]
    files: dict[str, str]
    kept: tuple[str, ...] = ()


def _combine(first: str, second: str) -> Mix:
    return Mix((PROBES[first], PROBES[second]), {**APPS[first].files, **APPS[second].files})


MIXES = {
    "next-and-playwright": Mix(
        (PROBES["next"], PROBES["dotenv"]),
        {
            "package.json": write_package("next dev", "next", "dotenv", "@playwright/test"),
            "playwright.config.js": 'require("dotenv").config();\n',
        },
        kept=("DOLLAR_SECRET",),  # they read different values
    ),
    "next-started-by-bun": Mix(
        (PROBES["next"], Probe("next", "{bun} {home}/probe.cjs next @next/env")),
        {"package.json": write_package("bun --bun next dev", "next"), "bun.lock": "{}\n"},
        kept=("DOLLAR_SECRET",),  # both drop $word
    ),
    "pydantic-and-env-file": _combine("pydantic-settings", "compose-env-file"),
    "dotenv-and-env-file": _combine("dotenv", "compose-env-file"),
    "django-and-env-file": _combine("django-environ", "compose-env-file"),
}


@pytest.mark.sampled(1)
@pytest.mark.parametrize("name", MIXES)
def test_two_loaders_of_one_dotenv_file_get_the_same_values_before_and_after_import(
    name: str, command: CommandLine
) -> None:
    mix = MIXES[name]
    lines = {**{key: text % make_secret(key) for key, text in SECRETS.items()}, **OTHERS}
    project = Project(command, {**mix.files, ".env": "".join(f"{key}={lines[key]}\n" for key in lines)}, lines)
    for probe in mix.probes:
        assert project.record(probe, SITUATIONS)["plain"]["API_TOKEN"] == lines["API_TOKEN"]
    kept = {key: make_secret(key) for key in mix.kept}
    project.run_import(moved={key: make_secret(key) for key in SECRETS if key not in kept}, kept=kept)
    assert project.find_differences() == ""
    assert not project.has_preload()


def test_import_warns_if_the_loaders_disagree_about_the_callers_variable(command: CommandLine) -> None:
    """A reference would serve both, but dotenv would take it for the secret in a start without `fw run`."""
    moved = {"API_TOKEN": make_secret("API_TOKEN")}
    files = {**APPS["dotenv"].files, **APPS["bash"].files, ".env": f"API_TOKEN={moved['API_TOKEN']}\n"}
    project = Project(command, files, moved)
    project.record(PROBES["dotenv"], SITUATIONS)
    project.record(PROBES["bash"], SITUATIONS)
    said = command.fw("import --dry-run", env={"API_TOKEN": "from-the-caller"}).err
    assert re.search("warning: .*API_TOKEN.*a variable set in your shell now takes precedence", said), said
    assert "warning" not in project.run_import(moved=moved)
    assert project.find_differences() == f"shell, caller: API_TOKEN was {moved['API_TOKEN']!r}, is 'from-the-caller'"
