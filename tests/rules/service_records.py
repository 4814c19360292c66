"""Creates and reads the records that are kept under a service's name."""

import re

from rules.service_owners import MANIFEST, create

SYNCED = MANIFEST + '[sync.shared]\nstore = "team"\n'


def create_team(user, folder, value, manifest=MANIFEST):
    create(user, folder, manifest)
    user.fw("team init ada")
    user.fw("set API_KEY --store team", stdin=value)


def keep_apart(user):
    """Follow the hint of the error."""
    line = re.search("add the line `(.*?)`", user.fw("get API_KEY", status=4).err)[1]
    (user.directory / "factorywager.local.toml").write_text(f"{line}\n")


def read_records(user, kind):
    return {path: path.read_bytes() for path in user.home.glob(f".local/share/*/{kind}/vault/*") if path.is_file()}
