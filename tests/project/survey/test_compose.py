"""The variables that compose takes from its environment are those that docker compose itself takes from it."""

import os
import subprocess
from pathlib import Path

import pytest

from factorywager.errors import CorruptError
from factorywager.project.survey.env_reads.compose import find_reads
from factorywager.project.survey.variable_usage import find_reads_in_file
from formats.compose import INSTALL, PROGRAM
from harness.command_line import CommandLine

_FILE = """\
x-environment: &common
  SHARED_KEY:
  SHARED_LEVEL: info
x-flow: &flow {FLOW_KEY: , FLOW_LEVEL: info}
services:
  web:
    image: web:${TAG:-latest}
    build:
      context: .
      args:
        - NPM_TOKEN
        - VERSION=1
    environment:
      <<: *common
      STRIPE_KEY:
      LOG_LEVEL: info
      NULLED: null
      TILDE: ~   # a comment
      "QUOTED":
      EMPTY: ""
      SEVERAL:
        |
        text
    labels:
      a-label: LABEL
  database:
    environment:
    - DB_PASSWORD
    - 'DB_USER'
    - DB_HOST=db
    - DB_PORT
    image: x
    expose:
    - "80"
  lists:
    image: x
    environment: [FIRST, "SECOND", THIRD=1,
      FOURTH]
  mapping:
    image: x
    environment: {FIFTH: , SIXTH: 1, SEVENTH: null}
  alias:
    image: x
    environment: *flow
  merged:
    image: x
    environment:
      <<: [*common, *flow]
  braces: {image: x, build: {context: ., args: [NINTH]}, environment: {
    TENTH: , "ELEVENTH": null, TWELFTH: "a # b"}}
secrets:
  token:
    environment: "TOKEN_FROM"
"""
_OTHERS = [
    "SHARED_LEVEL",
    "FLOW_LEVEL",
    "VERSION",
    "LOG_LEVEL",
    "EMPTY",
    "SEVERAL",
    "LABEL",
    "DB_HOST",
    "THIRD",
    "SIXTH",
    "TWELFTH",
]


@pytest.mark.external
def test_find_reads_finds_the_variables_that_docker_compose_reads(tmp_path: Path) -> None:
    if not PROGRAM.exists():
        pytest.skip(f"needs docker compose: run `{INSTALL}`")
    found = {use.name: use.line for use in find_reads(_FILE)}
    (tmp_path / "compose.yaml").write_text(_FILE)
    given = {name: f"from-{name.lower()}-" for name in [*found, *_OTHERS]}
    done = subprocess.run(
        [PROGRAM, "config"], cwd=tmp_path, capture_output=True, text=True, timeout=60, check=True,
        env={"PATH": os.environ["PATH"], "HOME": str(tmp_path), **given},
    )  # fmt: skip
    taken = {name for name, value in given.items() if value in done.stdout}
    assert taken == found.keys() - {"TOKEN_FROM"}  # it shows no secret
    assert found["STRIPE_KEY"] == 15
    assert found["SHARED_KEY"] == 2


def test_files_that_a_compose_file_includes_are_read(command: CommandLine) -> None:
    (command.directory / "compose.yaml").write_text(
        "include:\n  - infra/db.yml\n  - path: ../gone.yml\nservices:\n  web:\n    extends: {file: common.yml}\n"
    )
    (command.directory / "infra").mkdir()
    (command.directory / "infra/db.yml").write_text("services:\n  db:\n    environment:\n      DB_PASSWORD:\n")
    (command.directory / "common.yml").write_text("services:\n  web:\n    image: ${IMAGE}\n")
    found = {each["name"]: each["found"] for each in command.fw("init --json").json()["variables"]}
    assert found == {"DB_PASSWORD": ["infra/db.yml:4"], "IMAGE": ["common.yml:3"]}


_WEB = "services:\n  web:\n    image: x\n"
_NAMES = ("ONE", "TWO", "THREE")
_BOMB = "x-0: &a0 [a, a]\n" + "".join(f"x-{n + 1}: &a{n + 1} [*a{n}, *a{n}]\n" for n in range(40))

_VALID = {
    "a folded scalar in brackets": _WEB + "    command: [sh, -c, echo\n      hi]\n    environment: [ONE]\n",
    "an explicit key": _WEB + "    ? environment\n    : [ONE]\n",
    "a merge in braces": "x-a: &a {ONE: }\n" + _WEB + "    environment: {<<: *a, TWO: }\n",
    "the first merge wins": "x-a: &a {ONE: 1, TWO: }\nx-b: &b {ONE: , TWO: 2, THREE: }\n"
    + _WEB
    + "    environment:\n      THREE: 3\n      <<: [*a, *b]\n",
    "an anchor defined twice": "x-a: &a [ONE]\nx-b: &a [TWO]\n" + _WEB + "    environment: *a\n",
    "an alias as a key": "x-a: &a ONE\n" + _WEB + "    environment:\n      *a :\n",
    "an unused fragment": "x-a: {environment: [ONE]}\n" + _WEB,
    "a label named environment": _WEB + "    labels: {environment: ONE}\n",
    "reset": _WEB + "    environment: !reset [ONE]\n",
    "reset of one variable": _WEB + "    environment:\n      ONE: !reset null\n      TWO: !!null ''\n",
    "override": _WEB + "    environment: !override [ONE]\n",
    "override of one variable": _WEB + "    environment:\n      ONE: !override null\n      TWO:\n",
    "a hash in a block": _WEB + "    command: |\n      echo # ${ONE}\n    # ${TWO}\n",
    "a dollar in a key": _WEB + "    labels:\n      ${ONE}: $TWO $$THREE\n",
    "escapes": _WEB + '    environment: ["\\x4fNE", "T\\\n      WO"]\n',
    "two documents": _WEB + "    environment: [ONE]\n--- {services: {db: {image: y, environment: [TWO]}}}\n",
    "tabs": _WEB + "    environment:\t[ONE]\t# é\n",
}
_INVALID = {
    "an unclosed bracket": _WEB + "    environment: [ONE\n",
    "indentation": _WEB + "   environment: [ONE]\n",
    "a tab as indentation": _WEB + "\tenvironment: [ONE]\n",
    "a duplicate key": _WEB + "    environment: [ONE]\n    environment: [TWO]\n",
    "two merges": "x-a: &a {ONE: }\n" + _WEB + "    environment:\n      <<: *a\n      <<: *a\n",
    "a merge of a string": _WEB + "    environment:\n      <<: ONE\n",
    "an undefined alias": _WEB + "    environment: *a\n",
    "an alias in its own anchor": _WEB + "    environment: &a [ONE, *a]\n",
    "a template": _WEB + "    user: {{name}}\n",
    "deep nesting": _WEB + "    environment: " + "[" * 20_000 + "]" * 20_000,
}


def _configure(directory: Path) -> subprocess.CompletedProcess[str]:
    if not PROGRAM.exists():
        pytest.skip(f"needs docker compose: run `{INSTALL}`")
    given = {name: f"from-{name}" for name in _NAMES}
    return subprocess.run(
        [PROGRAM, "-p", "shop", "config"], cwd=directory, capture_output=True, text=True, timeout=60, check=False,
        env={"PATH": os.environ["PATH"], "HOME": str(directory), **given},
    )  # fmt: skip


def _compare(directory: Path) -> None:
    done = _configure(directory)
    assert done.returncode == 0, done.stderr
    taken = {name for name in _NAMES if f"from-{name}" in done.stdout}
    assert {use.name for use in find_reads_in_file(str(directory / "compose.yaml"))} == taken


@pytest.mark.external
@pytest.mark.parametrize("case", _VALID)
def test_valid_yaml_is_parsed_as_docker_compose_parses_it(tmp_path: Path, case: str) -> None:
    (tmp_path / "compose.yaml").write_text(_VALID[case])
    _compare(tmp_path)


@pytest.mark.external
@pytest.mark.parametrize("encoding", ["utf-8-sig", "utf-16"])
def test_a_file_saved_on_windows_is_read(tmp_path: Path, encoding: str) -> None:
    (tmp_path / "compose.yaml").write_text(_VALID["tabs"], encoding, newline="\r\n")
    _compare(tmp_path)


@pytest.mark.external
@pytest.mark.parametrize("case", _INVALID)
def test_yaml_that_compose_rejects_is_rejected(tmp_path: Path, case: str) -> None:
    (tmp_path / "compose.yaml").write_text(_INVALID[case])
    assert _configure(tmp_path).returncode != 0
    with pytest.raises(CorruptError, match=r"compose\.yaml, line \d"):
        list(find_reads_in_file(str(tmp_path / "compose.yaml")))


@pytest.mark.parametrize(
    "text",
    [_BOMB, "x-0: &a0 {}\n" + "".join(f"x-{n + 1}: &a{n + 1} {{<<: *a{n}, k{n}: }}\n" for n in range(5000))],
    ids=["lists", "merges"],
)
def test_an_alias_bomb_is_rejected(text: str) -> None:
    """Compose is not asked: it follows every alias while it looks for `!reset`."""
    with pytest.raises(CorruptError, match="aliases expand"):
        list(find_reads(text + _WEB))


def test_reported_columns_count_characters_not_bytes() -> None:
    text = f'# é😀\n{_WEB}    user: "é $ONE\n      $ONE"\n    environment: [&a "TWO"]\n'
    assert [use[:3] for use in find_reads(text)] == [("ONE", 5, 15), ("ONE", 6, 8), ("TWO", 7, 23)]


def test_init_and_check_report_an_invalid_compose_file_without_quoting_its_values(command: CommandLine) -> None:
    (command.directory / "compose.yaml").write_text(_WEB + "   environment: [made-up-Token-123]\n")
    (command.directory / "app.py").write_text("import os\nos.environ['ONE']\n")
    named = command.fw("init --from compose.yaml", status=14)
    made, checked = command.fw("init"), command.fw("check --code --offline")
    assert "[secrets.ONE]" in (command.directory / "factorywager.toml").read_text()
    assert "1 variable, 1 warning" in checked.err
    for done in (named, made, checked):
        assert done.err.count("compose.yaml, line 4: invalid YAML") == 1
        assert "made-up" not in done.err
