"""Recognize values that are too common to search for, such as ``warning``, ``production`` and ``eu-west-1``."""

import re
from collections.abc import Iterable
from typing import Final

from .names import classify_name
from .placeholders import is_placeholder


def _words(text: str) -> frozenset[str]:
    return frozenset(text.split())


MAX_ORDINARY_LENGTH: Final = 64  # characters; a longer text does not occur by chance

# Ordinary under any name: an occurrence of one of these does not show that it is this entry's value.
_WORDS: Final = _words(
    "access account active admin administrator always anonymous client config critical custom database debugging "
    "default deploy develop developer development disable disabled docker dynamic enable enabled encrypted english "
    "external false google inherit internal latest letmein listen local localhost logging manual master memory "
    "message minimal module monitor mysqld nobody normal notice number object optional option options package password "
    "passwd podman postgres postgresql primary private process prod production project public python qwerty "
    "readonly redis release remote replica required sandbox secret secrets secure server service session shared simple "
    "sqlite staging standard started static status stderr stdout stopped storage strict string system testing tests "
    "token trace trusted update upgrade username users verbose version warning webpack welcome windows"
)
_FORMS: Final = (
    r"(?:[a-z]{2}|[a-z]{2}-gov)-[a-z]{4,12}-?[0-9]{1,2}[a-z]?",  # regions of clouds
    r"(?:Africa|America|Antarctica|Asia|Atlantic|Australia|Europe|Indian|Pacific|Etc)/[A-Za-z_/+-]{2,30}",
    r"(?:utf|iso|latin|ascii|us-ascii|windows|cp)[-_]?[0-9-]{0,10}",
    r"[a-z]{2,3}[-_][A-Z]{2}(?:\.[A-Za-z0-9-]{3,10})?",  # languages
    r"(?:application|audio|font|image|message|multipart|text|video)/[a-z0-9.+-]{2,50}",
    r"(?:https?://)?(?:localhost|127\.0\.0\.1|0\.0\.0\.0|\[?::1\]?)(?::[0-9]{1,5})?/?",
    r"[0-9]{1,3}(?:\.[0-9]{1,3}){1,3}(?:/[0-9]{1,2})?",  # versions, addresses, networks
    r"(?:19|20)[0-9]{2}-[01][0-9]-[0-3][0-9]",  # dates
    r"(.)\1*",  # one character again and again
)
_FORM: Final = re.compile("|".join(f"(?:{form})" for form in _FORMS))
_WORD: Final = re.compile(r"[A-Z]?[a-z]{1,14}|[A-Z]{1,15}|[0-9]{1,8}")
_SETTING: Final = re.compile(r"[A-Za-z]{1,14}(?:[-_./: ,][A-Za-z]{1,14}|[-_./: ,][0-9]{1,4}){0,3}")


def is_common_word(text: str, names: Iterable[str]) -> bool:
    """Whether a value is an ordinary word, whose origin cannot be determined.

    Args:
        names: of the entries that hold it.  One word, or a number, is a secret if one name is a secret's
            (``db-password``); several words are ordinary only if all names are those of settings (``log-level``).
    """
    if text.lower() in _WORDS or is_placeholder(text):
        return True
    verdicts = [classify_name(name, text) for name in names]
    if True in verdicts:
        return False
    if _FORM.fullmatch(text) or _WORD.fullmatch(text):
        return True
    return all(verdict is False for verdict in verdicts) and _SETTING.fullmatch(text) is not None
