"""Redact the parts of a file's keys that look like secrets, so that the keys are safe to show.

Keys are printed, used as entry names and written into references. They are built only from fields that a format defines
as names, but people put tokens there too: in user names, object keys and titles.
"""

import re
from collections.abc import Iterable
from typing import Final

from factorywager.detection.tokens import compile_token_pattern, find_candidate_kinds

from .found import FoundValue

REDACTED_NAME_REMARK: Final = "part of this name looks like a secret; that part is hidden here and stays in the file"

_PART: Final = re.compile(r'"(?:[^"\\]|\\.)*"|[^.\[\]"]+')
_ACCOUNT: Final = re.compile(r"(?<=//)[^\s/?#:@\"]*:[^\s/?#@\"]+(?=@)")  # of a URL, with or without a scheme
_RUN: Final = re.compile(r"[A-Za-z0-9_-]{14,}")
_LONG_RUN: Final = re.compile(r"[A-Za-z0-9+/]{32,}")  # as AWS has it: base64 with slashes
_PADDED: Final = re.compile(r"[A-Za-z0-9+/_-]{12,}={0,2}")
_VARIABLE: Final = re.compile(r"[A-Z_][A-Z0-9_]*")
_GAP: Final = re.compile(r"\0([0-9]+)\0")
_UUID: Final = re.compile(r"(?i)[0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12}")
_SPECIAL: Final = re.compile(r"[!$^&*#~?]")
_MIN_PASSWORD_LENGTH: Final = 8

# How often the kind of character changes (small, capital, digit) per character, not counting a capital before a small
# letter: 0.45 in random letters and digits, 0.47 in hexadecimal digits, 0.3 in base32, up to 0.2 in words and versions.
_MIN_CLASS_CHANGE_RATE: Final = 0.25
_CHANGES_IN_LONG: Final = 0.15  # a path has fewer
_CHANGE: Final = re.compile(r"(?=[a-z][A-Z0-9]|[A-Z][0-9]|[0-9][A-Za-z])")


def may_be_secret(text: str) -> bool:
    """Whether a text that is to be a name contains what looks like a secret."""
    return bool(_extract_secret_parts(text)[1])


def redact_keys(found_values: list[FoundValue]) -> list[FoundValue]:
    """The same values under keys that can be shown."""
    keys = make_display_keys([found_value.key for found_value in found_values])
    return [
        found_value._replace(
            key=keys[found_value.key],
            remarks=found_value.remarks if found_value.title else (*found_value.remarks, REDACTED_NAME_REMARK),
        )
        if keys[found_value.key] != found_value.key
        else found_value
        for found_value in found_values
    ]


def make_display_keys(keys: Iterable[str]) -> dict[str, str]:
    """The key to show for each key of a file: ``hidden-1`` in place of each text that looks like a secret.

    The numbers depend on the keys alone, so a file has the same ones after its values have changed.
    """
    parts_by_key = {key: _extract_secret_parts(key) for key in keys}
    secrets = {text for _, hidden in parts_by_key.values() for text in hidden}
    taken = {word for key in parts_by_key for word in re.findall(r"hidden-[0-9]+", key)} if secrets else set()
    free = (name for name in map("hidden-{}".format, range(1, len(secrets) + len(taken) + 1)) if name not in taken)
    names = dict(zip(sorted(secrets), free, strict=False))
    return {
        key: _fill_gaps(template, [names[text] for text in hidden]) for key, (template, hidden) in parts_by_key.items()
    }


def make_display_key(key: str) -> str:
    """One key as it can be shown, for an error."""
    return make_display_keys([key])[key]


def describe_variables(names: Iterable[str]) -> str:
    """Variables that a value names, for a remark; those that may be parts of a password are only counted."""
    unique = list(dict.fromkeys(names))
    shown = [f"${{{name}}}" for name in unique if _VARIABLE.fullmatch(name) and not may_be_secret(name)]
    others = len(unique) - len(shown)
    return ", ".join([*shown, *([f"{others} ${{…}}"] if others else [])])


def _extract_secret_parts(key: str) -> tuple[str, list[str]]:
    """The key with numbered gaps for the texts in it that look like secrets, and those texts."""
    hidden: list[str] = []

    def gap(text: str) -> str:
        hidden.append(text)
        return f"\0{len(hidden) - 1}\0"

    def part(match: re.Match[str]) -> str:
        mark = '"' if match[0].startswith('"') else ""
        text = match[0][len(mark) : len(match[0]) - len(mark)]
        if "\0" not in text and (_is_password(text) or _is_long_random(text)):
            return f"{mark}{gap(text)}{mark}"
        replaced = _RUN.sub(lambda run: gap(run[0]) if _is_random(run[0]) else run[0], text)
        return f"{mark}{replaced}{mark}"

    key = key.replace("\0", "\ufffd")
    template = _ACCOUNT.sub(lambda match: gap(match[0]), key)
    for token in find_candidate_kinds(template):
        if token.name == "private key":
            return "\x000\x00", [key]
        if token.marks != ("://",):  # its account is a gap already
            template = compile_token_pattern(token).sub(lambda match: gap(match[0]), template)
    return _PART.sub(part, template), hidden


def _fill_gaps(template: str, names: list[str]) -> str:
    return _GAP.sub(lambda gap: names[int(gap[1])], template)


def _is_password(text: str) -> bool:
    """Whether this is one word of letters, digits and marks that names do not have, or padded base64."""
    if text.endswith("="):
        return _PADDED.fullmatch(text) is not None
    return (
        len(text) >= _MIN_PASSWORD_LENGTH
        and not re.search(r"[\s/:]", text)
        and bool(_SPECIAL.search(text) and re.search(r"[0-9]", text) and re.search(r"[A-Za-z]", text))
    )


def _is_long_random(text: str) -> bool:
    return bool(
        _LONG_RUN.search(text)
        and re.search(r"[0-9]", text)
        and len(_CHANGE.findall(text)) / len(text) > _CHANGES_IN_LONG
    )


def _is_random(run: str) -> bool:
    if _UUID.search(run) or sum(character.isdigit() for character in run) < 2:
        return False
    return len(_CHANGE.findall(run)) / len(run) > _MIN_CLASS_CHANGE_RATE
