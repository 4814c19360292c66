"""Decide whether a line that mentions a dotenv file reads it as text, and so misses the moved secrets."""

import os
import re
from typing import Final

from factorywager.formats.dockerfile import is_dockerfile
from factorywager.project.survey.files import Survey
from factorywager.project.survey.starts.servers import is_quadlet_file, is_unit_file

from .code import LANGUAGES
from .mentions import RUNS_COMMAND, DotenvMention
from .paths import strip_comments

# `starts` judges the first three.  The LangGraph CLI loads the file into the environment that it inherits.
_JUDGED_FILES: Final = ("launch.json", "devcontainer.json", ".devcontainer.json", "langgraph.json")
_JUDGED_LINE: Final = re.compile(r"(?:-v|--volume|--mount)[ =]\S*(?: pwd\))?\S*\.env|Dotenv\.load\b")
# Spring reads the file as properties, expands ${…} in them, and prefers the environment.
_SPRING_IMPORT: Final = re.compile(r"\.env[\w.-]*\[\.properties\]")
_READS_FILE: Final = re.compile(
    r"(?:(?<![a-z])r|R)ead(?!y|[oO]nly|me)|(?i:open\w*\(|\bfile\(|file_get|stream|scanner|parse_ini|include_str|foreach\()"
)
_SETS_ENVIRONMENT: Final = re.compile(
    r"(?:environ|process\.env|ENV)\[[^\]\"'\n]+\] *(?:\|\||\?\?)?=(?!=)"
    r"|(?:environ\.setdefault|putenv|[sS]etenv)\([^'\"]"
)
_EXPORTS_WITHOUT_COMMENTS: Final = re.compile(r"\b(?:export|env) +(?:PATH +)?(?:\$+\(|`).*(?:grep -E?vE?|sed|awk) .*#")


def is_text_reader(survey: Survey, mention: DotenvMention, *, has_references: bool) -> bool:
    """Whether a mention misses secrets even under `fw run`.

    Args:
        has_references: whether the dotenv file has variable references.  A handwritten loader skips the comments that
            `import` leaves, but would take a reference for the value.
    """
    name = os.path.basename(mention.path)
    if name in _JUDGED_FILES or is_unit_file(name) or is_quadlet_file(name) or is_dockerfile(name):
        return False
    if not mention.line:
        return True
    text = survey.read_text(mention.path)
    line = "".join(text.split("\n")[mention.line - 1 : mention.line])
    if _JUDGED_LINE.search(line):
        return False
    if _SPRING_IMPORT.search(line):
        return False
    if name.rpartition(".")[2] not in LANGUAGES or RUNS_COMMAND.search(line):
        return has_references or not _EXPORTS_WITHOUT_COMMENTS.search(line)
    return _misses_secrets(strip_comments(text), has_references=has_references)


def _misses_secrets(code: str, *, has_references: bool) -> bool:
    if not _READS_FILE.search(code):
        return False
    # Code that copies the lines into the environment then reads its values from there.
    return has_references or not _SETS_ENVIRONMENT.search(code)
