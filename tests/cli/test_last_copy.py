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
    assert command("set", "token", stdin=b"made-up").status == 0
    done = command(*line.split())
    assert done.status == 2, done.err
    assert "is discarded when this command exits" in done.err, done.err
    assert command("get", "token").out == b"made-up\n"


def test_sync_does_not_push_into_memory(command: CommandLine) -> None:
    """The next run would take the missing secret for a deletion."""
    manifest = '[project]\nname = "shop"\n[secrets.TOKEN]\n[sync.scratch]\nstore = "memory"\n'
    (command.directory / "factorywager.toml").write_text(manifest)
    assert command("set", "TOKEN", stdin=b"made-up").status == command("allow").status == 0
    for _ in range(2):
        done = command("sync", "apply")
        assert done.status != 0, done.err
        assert "memory store" in done.err + done.out.decode(), done.err
    assert command("get", "TOKEN").out == b"made-up\n"


def test_non_persistent_provider_is_rejected_as_a_destination(
    command: CommandLine, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(ProcessMemory, "lasting", False, raising=False)
    monkeypatch.chdir(command.directory)
    assert command("set", "token", stdin=b"made-up").status == 0
    assert main(["rename", "token", "--store", "vault", "--to-store", "memory"]) == 2
    assert command("get", "token").out == b"made-up\n"
    (command.directory / ".env").write_text("API_TOKEN=Vx8Rm2Kq9TzLw4\n")
    assert main(["migrate", "--blank", "--store", "memory"]) == 2
    assert (command.directory / ".env").read_text() == "API_TOKEN=Vx8Rm2Kq9TzLw4\n"
