"""No command moves a secret into a store that forgets it."""

import pytest

from factorywager.stores.memory import ProcessMemory
from harness.command_line import CommandLine
from harness.in_process import fw


@pytest.mark.parametrize(
    "line",
    [
        "rename token --to-store memory",
        "rename token other --to-store memory --yes",
        "rename token fw://memory@shop/token",
        "rename token --to-store memory --dry-run",
        "copy token --to-store memory",
    ],
)
def test_memory_store_is_rejected_as_a_destination(command: CommandLine, line: str) -> None:
    command.fw("set token", stdin="made-up")
    done = command.fw(line, status=2)
    assert "is discarded when this command exits" in done.err, done.err
    assert command.fw("get token").out == b"made-up\n"


def test_sync_does_not_push_into_memory(command: CommandLine) -> None:
    """The next run would take the missing secret for a deletion."""
    manifest = '[project]\nname = "shop"\n[secrets.TOKEN]\n[sync.scratch]\nstore = "memory"\n'
    (command.directory / "factorywager.toml").write_text(manifest)
    command.fw("set TOKEN", stdin="made-up")
    command.fw("allow")
    for _ in range(2):
        done = command.fw("sync apply", status=2)
        assert "memory store" in done.output
    assert command.fw("get TOKEN").out == b"made-up\n"


def test_non_persistent_provider_is_rejected_as_a_destination(
    command: CommandLine, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(ProcessMemory, "lasting", False, raising=False)
    monkeypatch.chdir(command.directory)
    command.fw("set token", stdin="made-up")
    fw("rename token --store vault --to-store memory", status=2)  # in this process, which has the patch
    assert command.fw("get token").out == b"made-up\n"
    (command.directory / ".env").write_text("API_TOKEN=Vx8Rm2Kq9TzLw4\n")
    fw("migrate --blank --store memory", status=2)
    assert (command.directory / ".env").read_text() == "API_TOKEN=Vx8Rm2Kq9TzLw4\n"
