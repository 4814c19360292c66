"""`import` and `check` warn of an ``export $(…)`` exactly if the real shell would print the environment."""

import json
import subprocess
from pathlib import Path

import pytest

from factorywager.migration.importing.cautions import list_reader_warnings
from factorywager.project.dotenv.layout import DotenvLayout
from factorywager.project.dotenv.syntax.header import add_header
from factorywager.project.manifest.compiled import DotenvTable
from factorywager.project.survey.readers import RepositorySurvey
from harness.command_line import CommandLine
from harness.parts import require

from .dotenv_readers import write_files
from .workshop import SECRET, import_files, write

pytestmark = pytest.mark.external

IMPORTED = add_header(b"# API_TOKEN=fw://local.shop/api-token\n\n").decode()
USUAL = "export $(grep -v '^#' .env | xargs)"
WARNING = "prints every secret"
LINES = [
    USUAL,
    'export $(grep -v "^#" .env | xargs -0) 2>/dev/null || true',
    "[ -f .env ] && export $(egrep -v '^(#|$)' .env | xargs) # for fw too",
    "if true; then export `cat .env | grep -v ^# | xargs`; fi",
    "export $(grep -vE '^[[:space:]]*#|^\\s*$' ./.env)",
    "export $(grep -v -e '^$' -e '^#' < .env)",
    "export $(grep -v '^#\\|^$' .env | cut -d= -f1)",
    "export $(grep -E '^[A-Za-z_][A-Za-z0-9_]*=' .env)",
    "export $(grep '^API_TOKEN=' .env)",
    "export $(grep '^PORT=' .env)",
    "export $(grep API_TOKEN .env)",
    "export $(sed '/^#/d; /^$/d' .env)",
    "export $(sed -n '/^[A-Z]/p' .env)",
    "export $(sed 's/=.*//' .env)",
    "export $(echo $(cat .env | sed 's/#.*//g' | xargs) | cat)",
    "export $(awk '!/^#/ && NF' .env)",
    "export $(cat .env other/.env | grep -v '^#')",
    "export $(cat .env | xargs)",
    "export $(xargs < .env)",
    "FILE=.env\nexport $(grep -v '^#' \"$FILE\" | xargs)",
    "eval \"export $(grep -v '^#' .env | xargs)\"",
    "env $(grep -v '^#' .env | xargs) true",
    "export PATH $(grep -v '^#' .env | xargs)",
    f"{USUAL} >/dev/null",
    f"{USUAL} MORE=1",
    f"# {USUAL}",
]


def is_named(folder: Path, files: dict[str, str]) -> bool:
    write_files(folder, {"other/.env": "DEBUG=1\n", **files})
    table = DotenvTable(str(folder), files=[".env"], variables=["API_TOKEN"], loaders=[], others=[], hides=[])
    warnings = list_reader_warnings(DotenvLayout(table, str(folder)), RepositorySurvey(str(folder)))
    return any(WARNING in warning for warning in warnings)


def leaks(folder: Path, *words: str) -> bool:
    environment = {"PATH": "/usr/bin:/bin", "API_TOKEN": SECRET}
    argv = [*require(words[0]), *words[1:]]
    done = subprocess.run(argv, cwd=folder, env=environment, capture_output=True, text=True, timeout=60, check=False)
    return SECRET in done.stdout + done.stderr


@pytest.mark.parametrize("settings", ["", "PORT=1\n"])
@pytest.mark.parametrize("line", LINES)
def test_an_export_line_is_reported_only_if_it_would_print_the_environment(
    tmp_path: Path, line: str, settings: str
) -> None:
    named = is_named(tmp_path, {".env": IMPORTED + settings, "start.sh": line})
    assert [leaks(tmp_path, shell, "start.sh") for shell in ("bash", "dash")] == [named, named]


@pytest.mark.parametrize(
    "text",
    [
        "run:\n\t@export $$(grep -v '^#' .env | xargs) && true\n",
        "run:\n\texport $(shell grep -v '^#' .env | xargs); \\\n\ttrue\n",
        "export $(shell grep -v '^\\#' .env | sed 's/=.*//')\nrun:\n\ttrue\n",
    ],
)
def test_a_makefile_is_reported_only_if_it_would_print_the_environment(tmp_path: Path, text: str) -> None:
    assert is_named(tmp_path, {".env": IMPORTED, "Makefile": text}) == leaks(tmp_path, "make")


@pytest.mark.parametrize(
    ("name", "text"),
    [
        ("package.json", json.dumps({"scripts": {"a": 'export $(grep -v "^\\s*#" .env | xargs) && node a.js'}})),
        ("package.json", json.dumps({"scripts": {"a": f'fw run -- sh -c "{USUAL}"'}})),
        ("scripts/test_all.sh", USUAL),
        ("start.sh", 'declare -x $(grep -v \'^#\' "$(dirname "$0")/.env")'),
    ],
)
def test_a_bare_export_in_package_json_or_another_file_is_reported(tmp_path: Path, name: str, text: str) -> None:
    assert is_named(tmp_path, {".env": IMPORTED, name: text})


def test_a_grep_pattern_that_may_backtrack_is_not_evaluated(tmp_path: Path) -> None:
    assert not is_named(tmp_path, {".env": IMPORTED, "start.sh": "export $(grep -E '(.*)*=$' .env)"})


def test_import_and_check_warn_until_the_advice_is_followed(command: CommandLine) -> None:
    files = {".env": f"API_TOKEN={SECRET}\n", "start.sh": f"{USUAL}\n"}
    for said in (
        import_files(command, files, "--dry-run", "--only", "API_TOKEN"),
        import_files(command, {}, "--only", "API_TOKEN"),
        command.fw("check").err,
    ):
        assert said.count("warning:") == said.count("warning: start.sh:1 uses `export $(…)` on .env") == 1
    assert SECRET.encode() in command.fw("run -- sh start.sh").out
    write(command, {"start.sh": USUAL.replace("export", "export PATH")})
    assert "warning" not in command.fw("check").err
    assert command.fw("run -- sh start.sh").out == b""
