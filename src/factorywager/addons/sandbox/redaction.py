"""Removes credentials and proxy settings from a tool's settings file.

Comments are removed too, since they often hold an old token.  A reference such as ``${NPM_TOKEN}`` stays, because the
variable holds a placeholder in the sandbox.  A proxy setting would take precedence over the broker.
"""

import re
from typing import Any, Final
lazy import tomllib
lazy from xml.etree import ElementTree

lazy from factorywager.detection.tokens import identify_token
lazy from factorywager.formats.classification import find_suspicion
lazy from factorywager.formats.structured.toml_writing import write_document

_SECRET_KEY: Final = re.compile(
    r"(?i)(?:token|passw(?:or)?d|passphrase|secret|(?<![-a-z])auth|authident|authorization|credentials?|key|otp)$"
)
_PROXY_KEY: Final = re.compile(r"(?i)(?:^|[-_.]|https?|no)proxy(?:_servers|Host|Port|User)?$")
_REFERENCE: Final = re.compile(r"\$\{?\w+\??\}?")
_URL_LOGIN: Final = re.compile(r"(?<=://)[^\s/]*@")
_URL: Final = re.compile(r"""([\w+]+://[^\s/"',]+)([^\s"',]*)""")
# As in the URLs of conda channels and of Cloudsmith.
_TOKEN_IN_PATH: Final = re.compile(r"/t/|/(?=[^/]*[a-z])(?=[^/]*[A-Z])(?=[^/]*\d)[\w-]{16,}(?:/|$)")
_OPAQUE: Final = re.compile(r"(?<!\S)(?![/~])(?=\S*\d)\S{12,}")  # only these words are worth the slow classification
_SETTING: Final = re.compile(r"""\s*(?:- )?["']?(\S+?)["']?(?:\s*=\s*|:\s+|:$|\s+)(.*)""")
_ASSIGNMENT: Final = re.compile(r"""(\w+) ?= ?["']?([^\s"'$`(]{8,})(?![^\s"';])""")


def redact_settings(name: str, text: str) -> str:
    """Return the text of a settings file without its secrets; nothing if it cannot be parsed."""
    try:
        if name.endswith((".toml", "cargo/config")):
            return write_document(_redact_value("", tomllib.loads(text)))
        return _redact_maven(text) if name.endswith(".xml") else _redact_lines(text)
    except ValueError, SyntaxError:
        return ""


def redact_requirements(text: str) -> str:
    """Return a requirements file of pip without its comments, and without the credentials in its URLs."""
    return _redact_urls(re.sub(r"(?m)(?:^|[ \t]+)#.*", "", text))


def has_secret(script: str) -> bool:
    """Whether a script seems to contain a credential."""
    if identify_token(script) is not None or re.search(r"://[^\s/:@$]+:[^\s/@${]+@", script):
        return True
    return any(_SECRET_KEY.search(key) and _is_suspect(key, value) for key, value in _ASSIGNMENT.findall(script))


def _is_suspect(key: str, value: str) -> bool:
    return find_suspicion(key, value) is not None


def _redact_text(key: str, value: str) -> str | None:
    """Return a setting's value without the logins in its URLs, or ``None`` if the setting must be dropped."""
    if _PROXY_KEY.search(key):
        return None
    if _REFERENCE.fullmatch(value.strip("\"' ")):
        return value
    if _SECRET_KEY.search(key):
        return None
    value = _redact_urls(value)
    return None if any(_is_suspect(key, word) for word in _OPAQUE.findall(_URL.sub("", value))) else value


def _redact_urls(text: str) -> str:
    text = _URL_LOGIN.sub(lambda login: login[0] if _REFERENCE.fullmatch(login[0][:-1].split(":")[-1]) else "", text)
    return _URL.sub(_redact_url, text)


def _redact_url(url: re.Match[str]) -> str:
    """Replace a path that holds a token.  Without the setting, the tool would use the public registry instead."""
    has_token = _TOKEN_IN_PATH.search(url[2]) or (
        _OPAQUE.search(url[2].replace("/", " ")) and _is_suspect("url", f"https://registry.invalid{url[2]}")
    )
    return f"{url[1]}/redacted/" if has_token else url[0]


def _redact_lines(text: str) -> str:
    """Redact INI, YAML and similar formats."""
    kept = []
    dropped_at = None  # the indentation of a dropped setting, whose continuation lines are dropped too
    for raw_line in text.splitlines():
        line = re.sub(r"(?:^|\s)[#;].*", "", raw_line).rstrip()
        indentation = len(line) - len(line.lstrip())
        if not line or (dropped_at is not None and indentation > dropped_at):
            continue
        setting = _SETTING.fullmatch(line)
        key, value = setting.groups() if setting and "://" not in setting[1] else ("", line)
        redacted = _redact_text(key, value)
        dropped_at = indentation if redacted is None else None
        if redacted is not None:
            kept.append(f"{line[: len(line) - len(value)]}{redacted}\n")
    return "".join(kept)


def _redact_value(key: str, value: Any) -> Any:
    if isinstance(value, dict):
        return {name: kept for name, member in value.items() if (kept := _redact_value(name, member)) is not None}
    if isinstance(value, list):
        return [kept for element in value if (kept := _redact_value(key, element)) is not None]
    if isinstance(value, str):
        return _redact_text(key, value)
    return None if _SECRET_KEY.search(key) else value


def _redact_maven(text: str) -> str:
    root = ElementTree.fromstring(text)  # noqa: S314 - the user's own file
    for parent in [*root.iter()]:
        parent.tag, parent.attrib = parent.tag.rpartition("}")[2], {}
        for child in [*parent]:
            name = child.tag.rpartition("}")[2]
            child.text = None if name in ("servers", "proxies") else _redact_text(name, child.text or "")
            if child.text is None:
                parent.remove(child)
    return ElementTree.tostring(root, encoding="unicode")
