"""KWallet with the default wallet open, and another one closed."""

import pytest

from factorywager.errors import InteractionNotAllowedError
from harness.servers.raw_service import bun_attributes

from .verbs import SERVICE

pytestmark = pytest.mark.external


def test_locked_second_kwallet_blocks_only_reads_of_the_entries_stored_in_it(wallet, secrets, command):
    other = wallet.add_wallet("other")
    wallet.open_wallet("other")
    with wallet.raw() as raw:
        raw.create(bun_attributes(SERVICE, "token"), b"one", label="token", collection=other)
    wallet.restart()

    (command.directory / ".env").write_text("API_TOKEN=made-up-secret-17_aZ93kQ\n")
    command.fw("import --yes")
    assert command.fw("run -- printenv API_TOKEN").out == b"made-up-secret-17_aZ93kQ\n"
    assert b"api-token" in command.fw("list").out
    assert secrets.get(SERVICE, "absent") is None
    with pytest.raises(InteractionNotAllowedError, match="is locked"):
        secrets.get(SERVICE, "token")
    with pytest.raises(InteractionNotAllowedError, match="is locked"):
        secrets.list(SERVICE)
