"""In a container, secrets do not silently leave a mounted project for a vault that a rebuild deletes."""

import json
import sys
from contextlib import closing

import pytest

from factorywager.stores import container_volumes
from harness.shell import Question, Shell

from .workshop import SECRET, read, write

pytestmark = pytest.mark.external

WARNING = "this container will delete the vault"
FILES = {
    ".env": f"API_TOKEN={SECRET}\n",
    ".mcp.json": json.dumps({"mcpServers": {"a": {"command": "a", "env": {"API_TOKEN": SECRET}}}}),
    ".devcontainer.json": "{}",
    "contained.py": """\
import runpy
from factorywager.stores import container_volumes
container_volumes._MOUNTS = "mounts"
runpy.run_module("factorywager", run_name="__main__")
""",
}
FW = f"container=podman PATH={sys.prefix}/bin:$PATH python contained.py"


@pytest.fixture
def mounted(command, tmp_path):
    command.directory = tmp_path / "shop"
    write(command, {**FILES, "mounts": f"a / overlay rw\nb {command.directory} ext4 rw\nc {tmp_path}/data ext4 rw\n"})
    return command


@pytest.mark.parametrize(
    ("words", "question"),
    [("import .mcp.json", "]: "), ("secret migrate --replace", "Migrate which?")],
)
def test_import_prompt_in_a_container_warns_and_defaults_to_moving_nothing(mounted, words, question):
    with closing(Shell(mounted.env, mounted.directory)) as shell:
        shown = shell.type(f"{FW} {words}", [Question(question, "")]).text
    assert WARNING in shown.partition(question)[0]
    assert {name: read(mounted, name) for name in FILES} == FILES


def test_import_leaves_the_secrets_until_the_vault_is_on_a_container_volume(mounted, tmp_path):
    mounted.env["FACTORYWAGER_HOME"] = str(tmp_path / "database")
    assert "this container would delete the vault" in mounted.shell(f"{FW} import", status=20).err
    assert SECRET in read(mounted, ".env")

    mounted.env["FACTORYWAGER_HOME"] = str(tmp_path / "data")
    mounted.shell(f"{FW} import")
    assert SECRET not in read(mounted, ".env")


@pytest.mark.parametrize(("folder", "is_warned"), [("data", False), ("database", True)])
def test_scripted_import_and_check_warn_if_the_vault_is_not_on_a_container_volume(mounted, tmp_path, folder, is_warned):
    mounted.env["FACTORYWAGER_HOME"] = str(tmp_path / folder)
    for words in ("import --only API_TOKEN", "check"):
        done = mounted.shell(f"{FW} {words}")
        assert done.err.count(WARNING) == is_warned
        assert "code ." not in done.err
    assert SECRET not in read(mounted, ".env")


def test_only_a_mount_of_a_disk_in_a_container_is_a_volume(tmp_path, monkeypatch):
    (tmp_path / "mounts").write_text("a / overlay rw\nb /my\\040work ext4 rw\nc /my\\040work/ram tmpfs rw\n")
    monkeypatch.setattr(container_volumes, "_MOUNTS", tmp_path / "mounts")
    monkeypatch.setenv("container", "podman")
    paths = ["/my work", "/my work/a", "/my work/ram/a", "/my works"]
    assert list(filter(container_volumes.is_on_container_volume, paths)) == paths[:2]
    monkeypatch.setattr(container_volumes, "detect_host_environments", list)
    assert not container_volumes.is_on_container_volume(paths[0])
