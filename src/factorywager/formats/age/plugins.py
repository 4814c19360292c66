"""Keys that belong to an age plugin (https://c2sp.org/age-plugin), such as those on a YubiKey.

These are only the keys' texts. `system.age_plugin` runs the plugin.
"""

import re
from dataclasses import dataclass, field
from typing import Final

from .keys import is_bech32

_NAME: Final = r"[a-z0-9][a-z0-9._+-]{0,63}"  # no path separators
_RECIPIENT: Final = re.compile(rf"age1({_NAME})1[02-9ac-hj-np-z]{{6,8192}}")
_IDENTITY: Final = re.compile(rf"age-plugin-({_NAME})-1[02-9ac-hj-np-z]{{6,65536}}")
_COMMENT: Final = re.compile(r"#\s*(?:recipient|public key):\s*(age1\S+)", re.IGNORECASE)


@dataclass(frozen=True)
class PluginRecipient:
    """A public key such as ``age1yubikey1…``; ``plugin`` is then ``yubikey``."""

    plugin: str
    text: str

    def __str__(self) -> str:
        return self.text


@dataclass(frozen=True)
class PluginIdentity:
    """An identity such as ``AGE-PLUGIN-YUBIKEY-1…``.

    Attributes:
        public: the public key in the comment above it, which nothing has verified; empty if there is none.
    """

    plugin: str
    text: str = field(repr=False)
    public: str = ""


def parse_plugin_name(line: str) -> str | None:
    """Return the plugin's name if a line has the form of a plugin's public key, whatever its checksum."""
    match = _RECIPIENT.fullmatch(line)
    return match[1] if match else None


def parse_plugin_identity(line: str, above: list[str]) -> PluginIdentity | None:
    """Return the identity in a line, or ``None`` if it is invalid.

    Args:
        above: the lines of the file before it.
    """
    match = _IDENTITY.fullmatch(line.lower())
    if match is None or line != line.upper() or not is_bech32(line.lower()):
        return None
    for line_above in map(str.strip, reversed(above)):
        if comment := _COMMENT.fullmatch(line_above):
            return PluginIdentity(match[1], line, comment[1])
        if line_above and not line_above.startswith("#"):  # the previous key
            break
    return PluginIdentity(match[1], line)
