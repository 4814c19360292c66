"""Locate and parse npm's user file, and our list of the logins that `fw integrate npm` moved out of it."""

import re
from collections.abc import Callable, Mapping, Sequence
from typing import Final

from factorywager.model.home import config_directory
from factorywager.model.reference import SCHEME

LOGIN_LINE: Final = re.compile(
    r"^([ \t]*//(\S+?)/?:(_authToken|_auth|_password)[ \t]*=[ \t]*)(\S.*?)([ \t\r]*)$", re.MULTILINE
)
# What earlier versions wrote in the place of the value: a variable that is named like the reference.
LEGACY_REFERENCE: Final = re.compile(rf"\$\{{({SCHEME}[^${{}}?]+)\?\}}")


def list_npm_files(environment: Mapping[str, str], home: str, exists: Callable[[str], bool]) -> Sequence[str]:
    """The list of logins, and the user's file."""
    named = environment.get("NPM_CONFIG_USERCONFIG") or environment.get("npm_config_userconfig")
    own = config_directory(environment) or f"{home}/.config/factorywager"
    if environment.get("APPDATA"):  # on Windows too, npm prefers HOME (@npmcli/config, loadHome)
        home = environment.get("HOME") or home
    return (f"{own}/npmrc", named or f"{home}/.npmrc")


def list_missing_variables(listed: str, text: str) -> Mapping[str, str]:
    """The settings that npm lacks, as variables with references; a login that is in the user's file again counts."""
    own = {(place, key) for _, place, key, _, _ in LOGIN_LINE.findall(text)}
    kept = {
        f"npm_config_//{place}/:{key}": value
        for _, place, key, value, _ in LOGIN_LINE.findall(listed)
        if value.startswith(SCHEME) and (place, key) not in own
    }
    return {**{name: name for name in LEGACY_REFERENCE.findall(text)}, **kept}
