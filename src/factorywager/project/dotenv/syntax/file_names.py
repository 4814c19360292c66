"""Classify dotenv files by their names.  No I/O."""

import os
import re
from collections.abc import Iterable
from typing import TYPE_CHECKING, Final

if TYPE_CHECKING:
    from factorywager.project.manifest.compiled import DotenvTable

LOCAL_SUFFIX: Final = ".local"

USUAL_NAMES: Final = (".env", ".env.local")
_SAMPLE_WORDS: Final = ("example", "sample", "template")
# The further ones count only as a whole part of a name: schema-registry.env is not an example.
_COPIED_WORDS: Final = (*_SAMPLE_WORDS, "dist", "tmpl", "tpl")
_EXAMPLE_WORDS: Final = frozenset({*_COPIED_WORDS, "defaults", "schema"})  # loaders read these two beside .env
_OTHER_FORMATS: Final = (
    ".json", ".yaml", ".yml", ".toml", ".ini", ".cfg", ".csv", ".tsv", ".sh", ".js", ".cjs", ".mjs", ".ts", ".mts",
    ".py", ".php", ".rb", ".go", ".md", ".txt", ".enc", ".age", ".gpg", ".vault", ".keys", ".me",
)  # fmt: skip

# Compiled when they are first used: most runs see only the usual names.
_PROFILE_PATTERN: Final = r"(?:.*[/\\])?\.env\.(?!local\Z)([a-z][a-z0-9_-]*)(?:\.local)?"
# the copy that an editor or a person has left, such as .env.bak, .env.local~, .env.production.old and .env copy
_COPY_PATTERN: Final = (
    r"(?i).*(?:~|#|[ ._-](?:bak|bk|bkp|backup|old|orig|save|saved|copy|tmp|temp|sw[a-p]|rej|dpkg-\w+|\d+|\(\d+\)))"
    r"(?:[ ._-]?\d+)*+|.* (?:copy|\(\d+\))\.\w+"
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
    if "env" in words[:2] and not {*words[1:]}.isdisjoint(_SAMPLE_WORDS):  # .env.dev-sample, env_example
        return True
    return not _EXAMPLE_WORDS.isdisjoint(name.replace(".env-", ".").replace(".env_", ".").split("."))


def is_dotenv_example(file: str) -> bool:
    """Whether a path names the example of a dotenv file: ``.env.example``, ``example.env``, ``env.sample``."""
    name = _normalize_prefix(file)
    return is_example(name) and is_dotenv_name(name)


def list_examples_of(file: str, examples: Iterable[str]) -> list[str]:
    """Return the examples that are meant to be copied to a file, the one with the most usual name first."""
    words_by_example = {example: _split_name(example) for example in examples}
    wanted = [_split_name(file) | {word} for word in _COPIED_WORDS]
    matches = [example for words in wanted for example in words_by_example if words_by_example[example] == words]
    return sorted(matches, key=lambda example: not example.startswith(f"{file}."))


def _split_name(file: str) -> set[str]:
    return set(re.findall(r"[^._-]+", _normalize_prefix(file)))


def _normalize_prefix(file: str) -> str:
    name = file.replace("\\", "/").rpartition("/")[2].lower()
    is_unusual = "env" in name and not f"{name}.".startswith(".env.")
    return re.sub(r"\A[._]?(?:dot)?env[._-]", ".env.", name) if is_unusual else name


def is_backup_copy(file: str) -> bool:
    """Whether a file's name marks it as an old copy of another one, which no program reads."""
    return file not in USUAL_NAMES and re.fullmatch(_COPY_PATTERN, file) is not None


def parse_profile(file: str) -> str | None:
    """The profile whose values a file has, as frameworks name it: ``production`` of ``.env.production``."""
    match = None if file in USUAL_NAMES or is_backup_copy(file) else re.fullmatch(_PROFILE_PATTERN, file)
    return match and match[1]


def parse_mode(name: str) -> str | None:
    """The mode in which loaders read a file.  An example that a project loads has none."""
    return None if is_example(name) else parse_profile(name)


def is_part_file(path: str) -> bool:
    """Whether a file such as ``.env.prod.db`` has the variables of only one service, unlike ``.env.prod.local``."""
    name = os.path.basename(path).removesuffix(LOCAL_SUFFIX)
    return name.startswith(".env.") and name.count(".") > 2


def find_file_mode(table: DotenvTable, path: str) -> str | None:
    """The profile that a project's file belongs to: the one that its manifest records, or else `parse_mode`.

    Args:
        path: absolute, or from the table's folder.
    """
    for listed, profile in table.profiles.items():
        own = os.path.normpath(os.path.join(table.directory, listed))
        if os.path.normpath(os.path.join(table.directory, path)) in (own, own + LOCAL_SUFFIX):
            return None if profile == "default" else profile
    return parse_mode(os.path.basename(path))
