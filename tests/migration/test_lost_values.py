"""A keyring that died during a write leaves an entry without a value; the file still has it."""

from pathlib import Path

import pytest

from harness.command_line import CommandLine
from harness.servers.gnome_keyring import GnomeKeyring
from harness.servers.raw_service import bun_attributes

pytestmark = pytest.mark.external


@pytest.mark.parametrize("words", [("migrate",), ("import",)])
def test_migrate_and_import_overwrite_a_keyring_entry_that_lost_its_value(
    keyring: GnomeKeyring, tmp_path: Path, words: tuple[str, ...]
) -> None:
    keyring.start()
    command = CommandLine(tmp_path)
    command.env.pop("FACTORYWAGER_STORE", None)
    (tmp_path / ".env").write_text("API_TOKEN=k3Jd8sLq0Zx7Vb2Nm5Tg\n")
    with keyring.raw() as raw:
        raw.create(bun_attributes("local.shop", "api-token"), b"")
    assert "the value was lost" in command.fw("get api-token --service local.shop", status=14).err
    command.fw(*words, "--service", "local.shop")
    assert command.fw("get api-token --service local.shop").out == b"k3Jd8sLq0Zx7Vb2Nm5Tg\n"
