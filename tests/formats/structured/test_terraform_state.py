"""A state of Terraform: what it marks is a secret, and the file stays as it is."""

import json
import os
import shutil
import subprocess
from pathlib import Path
from typing import Any

import pytest

from factorywager.formats.recognition import detect_format
from harness.command_line import CommandLine

pytestmark = pytest.mark.external

SECRET = "blue horse"  # which nothing but the mark shows to be one

# `terraform_data` is part of Terraform, so that no provider is needed.
CONFIGURATION = f"""
variable "phrase" {{
  default   = "{SECRET}"
  sensitive = true
}}
resource "terraform_data" "db" {{
  input            = {{ user = "app", phrase = var.phrase }}
  triggers_replace = ["plain", var.phrase]
}}
output "handle" {{
  value     = var.phrase
  sensitive = true
}}
output "host" {{
  value = "db.internal"
}}
"""


def _step(name: str | int) -> dict[str, Any]:
    if isinstance(name, int):
        return {"type": "index", "value": {"value": name, "type": "number"}}
    return {"type": "get_attr", "value": name}


_ELEMENT_OF_SET = {"type": "index", "value": {"value": {"phrase": "b"}, "type": ["object", {"phrase": "string"}]}}


def _state(attributes: dict[str, Any], *marks: list[Any]) -> bytes:
    instance = {"schema_version": 0, "attributes": attributes, "sensitive_attributes": marks}
    resource = {"mode": "managed", "type": "shop_db", "name": "a", "provider": "p", "instances": [instance]}
    state = {"version": 4, "terraform_version": "1.11.4", "serial": 1, "lineage": "a", "outputs": {}}
    return json.dumps({**state, "resources": [resource]}).encode()


def _marked(raw: bytes) -> set[str]:
    found_values = detect_format(raw, "terraform.tfstate").read(raw, "terraform.tfstate", {})
    assert all(not found.slots for found in found_values)
    return {found.key.removeprefix("resources[0].instances[0].attributes.") for found in found_values if found.secret}


@pytest.mark.parametrize(
    ("steps", "marked"),
    [
        ([_step("phrase")], {"phrase"}),
        ([_step("users"), _step(1), _step("phrase")], {"users[1].phrase"}),
        ([_step("users")], {"users[0].phrase", "users[1].phrase"}),
        ([_step("users"), _ELEMENT_OF_SET], {"users[0].phrase", "users[1].phrase"}),
        ([_step("any")], {"any.value"}),
        ([_step("any of them"), _step("b")], {'"any of them".value.b'}),
    ],
)
def test_sensitive_attribute_paths_mark_the_matching_values(steps: list[Any], marked: set[str]) -> None:
    attributes = {
        "phrase": "a",
        "phrases": "a",
        "users": [{"phrase": "a"}, {"phrase": "b"}],
        "any": {"value": "a", "type": "string"},
        "any of them": {"value": {"a": "a", "b": "b"}, "type": ["object", {"a": "string", "b": "string"}]},
    }
    assert _marked(_state(attributes, steps)) == marked


@pytest.mark.parametrize("steps", [None, "phrase", [None], [[]], [{"value": None}], [_step(-1)], [_step(10**30)]])
def test_malformed_sensitive_path_raises_no_error(steps: Any) -> None:
    _marked(_state({"phrase": "a"}, steps))


if shutil.which("terraform"):  # no package index has it

    def test_terraform_reads_its_state_after_a_migration(command: CommandLine, tmp_path: Path) -> None:
        folder = command.directory
        (folder / "main.tf").write_text(CONFIGURATION)
        env = {"CHECKPOINT_DISABLE": "1", "PATH": os.environ["PATH"], "HOME": str(tmp_path)}

        def run(*arguments: str) -> int:
            return subprocess.run(
                ["terraform", *arguments], cwd=folder, env=env, capture_output=True, check=False
            ).returncode

        assert run("init") == 0
        assert run("apply", "-auto-approve") == 0
        state = folder / "terraform.tfstate"
        before = state.read_bytes()
        for treatment in ("--replace", "--blank"):
            refused = command.fw("migrate --secrets", treatment, state.name, status=2)
            assert "cannot remove outputs.handle.value" in refused.err
        command.fw("migrate --secrets", state.name)
        assert state.read_bytes() == before
        assert run("plan", "-detailed-exitcode") == 0  # nothing to change
        names = command.fw("list --json").text
        assert "handle" in names
        assert "phrase" in names
        assert "host" not in names
