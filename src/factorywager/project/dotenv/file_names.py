"""Classify dotenv files by their names.  No I/O."""

from __future__ import annotations

import re
from typing import Final

LOCAL_SUFFIX: Final = ".local"

_USUAL_NAMES: Final = (".env", ".env.local")
_SAMPLE_WORDS: Final = frozenset({"example", "sample", "template"})
# These count only as a whole part of a name: schema-registry.env is not an example.
_EXAMPLE_WORDS: Final = _SAMPLE_WORDS | {"dist", "tmpl", "tpl", "defaults", "schema"}
_OTHER_FORMATS: Final = (
    ".json", ".yaml", ".yml", ".toml", ".ini", ".cfg", ".csv", ".tsv", ".sh", ".js", ".cjs", ".mjs", ".ts", ".mts",
    ".py", ".php", ".rb", ".go", ".md", ".txt", ".enc", ".age", ".gpg", ".vault", ".keys", ".me",
)  # fmt: skip

# Compiled when they are first used: most runs see only the usual names.
_PROFILE_PATTERN: Final = r"(?:.*[/\\])?\.env\.(?!local\Z)([a-z][a-z0-9_-]*)(?:\.local)?"
# the copy that an editor or a person has left, such as .env.bak, .env.local~, .env.production.old and .env copy
_COPY_PATTERN: Final = (
    r"(?i).*(?:~|#|[ ._-](?:bak|bk|bkp|backup|old|orig|save|saved|copy|tmp|temp|sw[a-p]|rej|dpkg-\w+|\d+|\(\d+\)))"
    r"(?>[ ._-]?\d+)*+|.* (?:copy|\(\d+\))\.\w+"
)


def is_dotenv_name(name: str) -> bool:
    """Whether a file name is one of ``.env``, ``.env.*``, ``*.env`` and Wrangler's ``.dev.vars*``."""
    name = name.lower()
    if name.endswith(".env"):
        return True
    return name.startswith((".env.", ".env-", ".dev.vars")) and not name.endswith(_OTHER_FORMATS)


def is_example(file: str) -> bool:
    """Whether a file of this name is an example of another one."""
    name = file.replace("\\", "/").rpartition("/")[2].lower()
    words = name.replace("-", ".").replace("_", ".").split(".")
    if "env" in words[:2] and not _SAMPLE_WORDS.isdisjoint(words[1:]):  # .env.dev-sample, env_example
        return True
    return not _EXAMPLE_WORDS.isdisjoint(name.replace(".env-", ".").replace(".env_", ".").split("."))


def is_dotenv_example(file: str) -> bool:
    """Whether a path names the example of a dotenv file: ``.env.example``, ``example.env``, ``env.sample``."""
    name = file.replace("\\", "/").rpartition("/")[2].lower()
    dotted = re.sub(r"\A[._]?(?:dot)?env[._-]", ".env.", name)
    return is_example(dotted) and is_dotenv_name(dotted)


def is_backup_copy(file: str) -> bool:
    """Whether a file's name marks it as an old copy of another one, which no program reads."""
    return file not in _USUAL_NAMES and re.fullmatch(_COPY_PATTERN, file) is not None


def parse_profile(file: str) -> str | None:
    """The profile whose values a file has, as frameworks name it: ``production`` of ``.env.production``."""
    found = None if file in _USUAL_NAMES or is_backup_copy(file) else re.fullmatch(_PROFILE_PATTERN, file)
    return found and found[1]


def parse_mode(name: str) -> str | None:
    """The mode in which loaders read a file.  An example that a project loads has none."""
    return None if is_example(name) else parse_profile(name)
