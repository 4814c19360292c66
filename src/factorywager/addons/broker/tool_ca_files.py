"""The CA files in the user's settings for npm, pip and cargo, which the broker's variables would otherwise override.

A project's settings are not read: a clone must not be able to add a CA that the broker trusts.
"""

import os
import re
from collections.abc import Iterator, Mapping
from contextlib import suppress

from factorywager.model.paths import identify_path
from factorywager.system.files.reading import read_regular_file


def list_configured_ca_files(environment: Mapping[str, str]) -> Iterator[str]:
    """Yield the paths of the CA files."""
    home = environment.get("HOME") or environment.get("USERPROFILE")
    if not home:
        return

    config = environment.get("XDG_CONFIG_HOME") or f"{home}/.config"
    files = {
        environment.get("NPM_CONFIG_USERCONFIG") or f"{home}/.npmrc": "cafile",
        **dict.fromkeys(("/etc/pip.conf", f"{home}/.pip/pip.conf", f"{config}/pip/pip.conf"), "cert"),
        f"{environment.get('CARGO_HOME') or f'{home}/.cargo'}/config.toml": r"(?:http\.)?cainfo",
    }

    for file, key in files.items():
        with suppress(OSError):
            text = os.fsdecode(read_regular_file(identify_path(file), 1 << 20))
            for value in re.findall(rf"""(?m)^\s*{key}\s*=\s*["']?([^"'\r\n]+)""", text):
                path = re.sub(r"^(?:~|\$\{HOME\})(?=/)", lambda _: home, value.strip())
                if os.path.isabs(path):
                    yield path
