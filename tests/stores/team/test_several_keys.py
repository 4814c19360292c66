"""A member with several keys keeps all of them, whichever release the other members run."""

import json

import pyrage
import pytest

from harness import team
from harness.age_keys import create_ssh_key
from harness.command_line import CommandLine

pytestmark = pytest.mark.external


def _parse_recipient(text: str) -> object:
    """As the releases do: 1.4.0 for each line of a member's field, and earlier ones for all of it."""
    return (pyrage.ssh if text.startswith("ssh-") else pyrage.x25519).Recipient.from_str(text)


def test_earlier_releases_use_all_keys_of_a_member_or_reject_them(command: CommandLine) -> None:
    team.begin(command)
    keys = [" ".join(create_ssh_key(command.directory / name).split()[:2]) for name in ("laptop", "desktop")]
    (command.directory / "carol.keys").write_text("\n".join(keys))
    members = command.fw("team add carol carol.keys --json").json()["members"]
    assert members[-1]["key"].splitlines() == keys
    rows = map(json.loads, (command.directory / "factorywager.team").read_text().splitlines())
    field = next(row["public"] for row in rows if row.get("member") == "carol")
    with pytest.raises(pyrage.RecipientError):
        _parse_recipient(field)
    sealed = pyrage.encrypt(b"key", [_parse_recipient(line) for line in field.splitlines()])
    for name in ("laptop", "desktop"):
        file = command.directory / name
        assert pyrage.decrypt(sealed, [pyrage.ssh.Identity.from_buffer(file.read_bytes())]) == b"key"
        done = command.fw("team list --json", env={"FACTORYWAGER_TEAM_IDENTITY_FILE": str(file)})
        assert done.json()["me"] == "carol"
