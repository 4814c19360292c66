"""A command that an agent starts cannot bring up the prompt for protected secrets."""

from contextlib import closing

from factorywager.errors import LockedError
from factorywager.model.ref import HELPERS_SERVICE
from factorywager.model.settings import BROKER_ENV
from factorywager.stores.vault.store import VaultStore
from harness.command_line import CommandLine
from harness.protection import PASSPHRASE, protect

_VALUE = "made-up-protected-value"
_PINENTRY = f"""#!/bin/sh
: > "$0.started"
echo OK
while read -r line; do
  case $line in GETPIN) echo "D {PASSPHRASE}";; esac
  echo OK
done
"""


def test_a_command_behind_the_broker_does_not_prompt(command: CommandLine) -> None:
    pinentry = command.directory / "pinentry"
    pinentry.write_text(_PINENTRY)
    pinentry.chmod(0o755)
    with closing(VaultStore()) as store:
        protect(store, HELPERS_SERVICE, "git:https://example.test", _VALUE, pinentry=str(pinentry))
    command.env |= {"FACTORYWAGER_STORE": "vault", "DISPLAY": ":made-up"}
    request = b"protocol=https\nhost=example.test\n"

    done = command.fw("helper git get", stdin=request, env={BROKER_ENV: ""}, status=LockedError.exit_status)
    assert "protected" in done.err
    assert _VALUE not in done.text
    assert not pinentry.with_suffix(".started").exists()

    assert _VALUE in command.fw("helper git get", stdin=request).text
    assert pinentry.with_suffix(".started").exists()
