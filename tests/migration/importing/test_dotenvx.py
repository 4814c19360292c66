"""`import` recognizes a file that dotenvx encrypted, and its advice works with the real dotenvx."""

from __future__ import annotations

import pytest

from harness.loaders import MODULES
from harness.parts import require

from .workshop import SECRET, import_files, read, run_env, write


@pytest.mark.long
@pytest.mark.external
def test_command_that_import_suggests_for_a_dotenvx_encrypted_file_moves_its_secrets(command):
    (node,) = require("node")
    program = MODULES / "@dotenvx/dotenvx/src/cli/dotenvx.js"
    if not program.exists():
        pytest.skip("needs the dotenv loaders: run `.ci/prepare`")
    define = f'dotenvx() {{ "{node}" "{program}" "$@"; }}'
    write(command, {".env": f"API_TOKEN={SECRET}\nPORT=3000\n"})
    command.shell(f"{define}; dotenvx encrypt")
    said = import_files(command, {})
    assert "No secrets" not in said
    advice = said.partition(".env has values that dotenvx encrypted. To move them, run: ")[2].splitlines()[0]
    command.shell(f"{define}; {advice}")
    variables = run_env(command)
    assert (variables["API_TOKEN"], variables["PORT"]) == (SECRET, "3000")
    assert SECRET not in read(command, ".env")
