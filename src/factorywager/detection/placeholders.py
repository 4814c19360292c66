"""Recognize placeholders for secrets, such as ``changeme``, ``<your-key>`` and ``xxx``."""

from typing import Final

from .lazy_pattern import LazyPattern


def _words(text: str) -> frozenset[str]:
    return frozenset(text.split())


_MAX_LENGTH: Final = 200  # characters; no source but judgement
_BLANK: Final = r"(?:x{3,}|\*+|\.{3,}|-+|_+|\?+|…)"
_PLACEHOLDER_WORDS: Final = (
    r"change[-_ ]?(?:me|this|it|in[-_ ]?prod(?:uction)?)(?:[-_ ].{0,60})?"
    r"|!change.{2,60}!"  # Symfony's
    r"|replace[-_ ]?(?:me|this|with)(?:[-_ ].{0,60})?"
    r"|(?:your|some|enter|insert|put|paste|fill|replace)[-_ ](?:.{0,60}[-_ ])?"
    r"(?:key|token|secret|password|pass|passwd|pwd|value|here|id|credentials?|string|url|dsn|username|user)s?"
    r"(?:[-_ ](?:here|goes[-_ ]here|value|id|key|token|string|[0-9]+))*"
    r"|your[-_ ].{1,80}|(?:.{1,60}[-_ ])?(?:goes|go)[-_ ]here|.{1,60}[-_ ]here"
    r"|todo|tbd|fixme|none|null|nil|undefined|n/?a|empty|unset|missing|redacted|removed|hidden|masked"
    r"|true|false|yes|no|on|off|example|placeholder"
    r"|dummy|sample|fake|notset|not[-_ ]?set|not[-_ ]?a[-_ ]?(?:real[-_ ]?)?(?:secret|key|token|password)"
    r"|(?:dummy|fake|sample|placeholder|mock)[-_ ](?:key|token|secret|password|value).{0,20}"
)
_PLACEHOLDER: Final = LazyPattern(
    # perhaps an issuer's mark, and then nothing of a credential
    r"(?i)(?:(?:sk|pk|rk|ghp|gho|ghs|glpat|xox[abp]|npm|pypi|whsec|hf|key|AIza|AKIA|SG|eyJ|Bearer)"
    r"[-_. ]?(?:(?:live|test|proj|ant|api[0-9]*|svcacct)[-_.])?)?"
    rf"(?:{_BLANK}|{_PLACEHOLDER_WORDS}|<[^<>]{{1,80}}>)"
    r"|\[[A-Za-z][A-Za-z _-]{1,80}\]|\{[A-Za-z][A-Za-z _-]{1,80}\}|\({1,2}[a-z _-]{3,80}\){1,2}"
    r"|(?:x{2,}[-_.]){2,}x{2,}|(?:x{3,}[-_.])+x{3,}"
)
_EXAMPLE_WORDS: Final = _words(
    "password passwd pass secret token key user username postgres mysql root admin test foo bar foobar abc 123 1234 "
    "12345 123456 12345678 123456789 1234567890 abc123 abcdef hunter2 topsecret supersecret super_secret my_secret "
    "apikey api_key dev development local guest qwerty letmein"
)
_SETTING_WORDS: Final = _words("true false yes no on off none null *")


def is_placeholder(text: str, *, example: bool = False) -> bool:
    """Whether this is a placeholder.

    Args:
        example: whether it is of an example file, in which ``password`` is one too.
    """
    if len(text) > _MAX_LENGTH:
        return False
    return _PLACEHOLDER.fullmatch(text) is not None or (example and _is_example_value(text))


def is_setting_placeholder(text: str) -> bool:
    """Whether this is a placeholder even as the value of a setting, for which ``true`` and ``none`` are real."""
    return is_placeholder(text) and text.lower() not in _SETTING_WORDS


def _is_example_value(text: str) -> bool:
    word = text.lower().replace("-", "_")
    # AWS's documentation marks its keys: AKIAIOSFODNN7EXAMPLE, …EXAMPLEKEY
    return word in _EXAMPLE_WORDS or word.rstrip("0123456789!_") in _EXAMPLE_WORDS or "EXAMPLE" in text
