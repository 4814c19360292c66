"""With the preload scripts, the real loaders that cannot expand a reference yield its value."""

from __future__ import annotations

from pathlib import Path

import pytest

from factorywager.project.dotenv.preload import add_preloads
from factorywager.project.dotenv.syntax.loaders import LOADERS
from harness.loaders import PROBES

pytestmark = pytest.mark.external

VALUES = {
    "PLAIN": "example",
    "QUOTED": "it's # example",
    "JSON": '{"key": "example"}',
    "DOLLAR": "pa$word",
    "PEM": "-----BEGIN KEY-----\nexample\n-----END KEY-----",
}


@pytest.mark.parametrize("name", ["dotenv", "dotenv-parse", "dotenv-flow", "env-cmd", "node", "foreman"])
def test_a_loader_yields_the_value_of_a_reference_with_its_preload(name: str, tmp_path: Path) -> None:
    probe = PROBES[name]
    variables = {key: f"FW_{key}_7F3A9C1E" for key in VALUES} | {"PLAIN": "TURBO_FW_PLAIN_7F3A9C1E"}
    (tmp_path / ".env").write_text("".join(f"{key}=${{{variables[key]}}}\n" for key in VALUES))
    env = {variables[key]: VALUES[key] for key in VALUES} | add_preloads([LOADERS[probe.row]], {})
    assert probe.read(tmp_path, VALUES, env) == VALUES
