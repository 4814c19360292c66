"""`init` declares an item of ``.env.schema`` as public only where varlock itself, which is run, has it as public."""

import json
import subprocess
from pathlib import Path

import pytest

from factorywager.migration.init.varlock import read_varlock
from harness.command_line import CommandLine
from harness.parts import node_home
from harness.writers import peer

_PUBLIC = "# @defaultSensitive=false\n# ---\n"

# each file's items have values of their own, as varlock has nothing to say of those without
_FILES = {
    "behind the value": f"{_PUBLIC}\nA=made-up # @sensitive\nB=made-up#@sensitive\nC='made-up' # @sensitive\n",
    "in its forms": f"{_PUBLIC}# @sensitive\nA=made-up\n# @sensitive=true\nB=made-up\n# @public=false\nC=made-up\n"
    "# @sensitive={preventLeaks=false}\nD=made-up\n# @type=string @sensitive # why\nE=made-up\n"
    "#@sensitive\nF=made-up\n",
    "public items": "# @sensitive=false\nA=x\n# @public\nB=x\nC=made-up\n",
    "text, not a decorator": f"{_PUBLIC}# text @sensitive\nA=x\n## @sensitive\nB=x\n",
    "values of several lines": f"{_PUBLIC}APP_ENV=dev\nURL=remap($APP_ENV,\n  dev=http://localhost,\n  production=x)\n"
    'B="one\nC=two"\n',
    "a divider without an empty line": "# @defaultSensitive=false\n# ---\nA=x\n",
    "an empty line without a divider": "# one\n\n# @defaultSensitive=false\n\nA=x\n",
    "by a prefix": "# @defaultSensitive=inferFromPrefix(PUB_)\n# ---\nA=made-up\nPUB_A=x\n",
    "without a header": "A=made-up\n",
    "line ends of Windows": f"{_PUBLIC}# @sensitive\nA=made-up\nB=x\n".replace("\n", "\r\n"),
}
# Where varlock decides by what is true at this moment, or reports a mistake; and a value that is made of a secret
_OPEN = """\
# @defaultSensitive=false
# ---
# @sensitive=forEnv(production)
BY_PROFILE=x
# @sensitive=not(true)
BY_FUNCTION=x
# @sensitive=False
MISTAKEN=x
# @sensitive=false @sensitive
TWICE=x
# @sensitive
TOKEN=made-up
URL=https://$TOKEN@example.com
URL_OF_URL=${URL}/x
ASKED=exec(`pass show x`)
PLAIN=x
"""


def _by_varlock(directory: Path, text: str) -> dict[str, bool]:
    (directory / ".env.schema").write_text(text, newline="")
    done = subprocess.run(
        [node_home() / "bin/node", peer("varlock") / "bin/cli.js", "load", "--format", "json-full"],
        cwd=directory, capture_output=True, text=True, timeout=60, check=True,
        env={"HOME": str(directory), "PATH": "/usr/bin:/bin", "DO_NOT_TRACK": "1", "VARLOCK_TELEMETRY_DISABLED": "1"},
    )  # fmt: skip
    return {name: said["isSensitive"] for name, said in json.loads(done.stdout)["config"].items()}


def _by_us(text: str) -> dict[str, bool]:
    return {said.variable: said.keys.get("secret", True) for said in read_varlock(text.encode(), ".env.schema")}


@pytest.mark.long
@pytest.mark.parametrize("text", _FILES.values(), ids=_FILES)
def test_init_marks_the_same_items_secret_as_varlock(text: str, tmp_path: Path) -> None:
    assert _by_us(text) == _by_varlock(tmp_path, text)


def test_an_item_of_unclear_sensitivity_is_treated_as_a_secret() -> None:
    secret = _by_us(_OPEN)
    assert secret.pop("PLAIN") is False
    assert all(secret.values()), secret


def test_no_secret_of_varlock_is_printed(command: CommandLine) -> None:
    (command.directory / ".env.schema").write_text(f"{_PUBLIC}\nWEB_TOKEN=  # @sensitive\nLEVEL=info\n")
    command.fw("init")
    command.fw("set WEB_TOKEN", stdin="made-up-token-1")
    assert b"made-up-token-1" not in command.fw("export --format dotenv").out
    assert command.fw("run --mask -- printenv WEB_TOKEN").out == b"[masked:WEB_TOKEN]\n"


def test_a_value_that_looks_like_a_key_is_secret_even_if_marked_public(command: CommandLine) -> None:
    (command.directory / ".env.schema").write_text(f"{_PUBLIC}PAYMENT=\nLEVEL=\n")
    (command.directory / ".env").write_text("PAYMENT=sk_" + "live_4eC39HqLyjWDarjtT1zdp7dc\nLEVEL=info\n")
    variables = command.fw("init --json").json()["variables"]
    assert {each["name"]: each["secret"] for each in variables} == {"PAYMENT": True, "LEVEL": False}


def test_the_defaults_in_the_schema_header_apply_to_all_items(command: CommandLine) -> None:
    (command.directory / ".env.schema").write_text(
        "# @defaultRequired=false @defaultSensitive=false\n# ---\nAPP_NAME=shop\nLOG_LEVEL=\n"
    )
    command.fw("init")
    command.fw("check")
