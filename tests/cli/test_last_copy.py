"""No command moves a secret into a store that forgets it."""

from __future__ import annotations

import pytest

from factorywager.cli.main import main
from factorywager.stores.memory import ProcessMemory
from harness.command_line import CommandLine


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
    assert command.fw("set TOKEN", stdin="made-up", status=None).status == command.fw("allow", status=None).status == 0
    for _ in range(2):
        done = command.fw("sync apply", status=None)
        assert done.status != 0, done.err
        assert "memory store" in done.err + done.text, done.err
    assert command.fw("get TOKEN").out == b"made-up\n"


def test_non_persistent_provider_is_rejected_as_a_destination(
    command: CommandLine, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(ProcessMemory, "lasting", False, raising=False)
    monkeypatch.chdir(command.directory)
    command.fw("set token", stdin="made-up")
    assert main(["rename", "token", "--store", "vault", "--to-store", "memory"]) == 2
    assert command.fw("get token").out == b"made-up\n"
    (command.directory / ".env").write_text("API_TOKEN=Vx8Rm2Kq9TzLw4\n")
    assert main(["migrate", "--blank", "--store", "memory"]) == 2
    assert (command.directory / ".env").read_text() == "API_TOKEN=Vx8Rm2Kq9TzLw4\n"
