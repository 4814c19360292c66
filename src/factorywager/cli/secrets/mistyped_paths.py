"""Recognize a path that leads to no file, where a file's contents were wanted."""

import os
import re
from typing import Final
lazy from difflib import get_close_matches

_ANCHOR: Final = re.compile(r"(\.\.?|~\w*|\$HOME|\$\{HOME\})[/\\]|[A-Za-z]:\\")
# Neither base64 nor a token ends like this. A JSON document or a URL has a character that the name excludes.
_FILE_NAME: Final = re.compile(
    r"[^:={}\"]+\.(json|pem|key|crt|cert?|der|p8|p12|pfx|jks|keystore|keytab|pub|asc|gpg|ya?ml|toml|ini|conf|txt)",
    re.IGNORECASE,
)
_MAX_LENGTH: Final = 260  # characters: Windows's MAX_PATH, and more than anybody types
_MIN_SIMILARITY: Final = 0.85  # of difflib's ratio: one wrong letter in a name of seven


def is_mistyped_path(text: str) -> bool:
    """Whether a text is plainly meant as a file's path. Base64 may begin with a slash, so a slash is not enough."""
    if "\n" in text or len(text) > _MAX_LENGTH:
        return False
    if _ANCHOR.match(text) or _FILE_NAME.fullmatch(text):
        return True

    folder, name = os.path.split(text)
    if os.path.basename(folder) and os.path.isdir(folder):
        return True
    return not folder and "." in name and _has_similar_file(name)


def _has_similar_file(name: str) -> bool:
    try:
        return bool(get_close_matches(name, os.listdir(), cutoff=_MIN_SIMILARITY))
    except OSError:
        return False
