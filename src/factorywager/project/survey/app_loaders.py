"""Tell whether an app of a monorepo loads its own dotenv file, so that it can go without the root's variable."""

import re
from typing import Final

from .files import NEARBY, Survey, decode_text, match_path, remove_comments
from .loaders.code import may_load_dotenv
from .loaders.search import find_uses

_FROM_SCRIPT: Final = r"load_dotenv\((?:\)|find_dotenv\(\)|override|verbose)|\bdecouple\b|__file__"
_FROM_WORKING_FOLDER: Final = r"""[(=\[]\s*["'](?:\./)?\.env["']|usecwd|getcwd|\.cwd\("""


def is_loaded_by_app(folder: str, path: str) -> bool:
    """Whether the code, scripts or dependencies in an app's folder load one of its files."""
    patterns = [pattern for use in find_uses(Survey(folder, NEARBY)) for pattern in use.paths]
    return any(match_path(path, pattern) for pattern in patterns)


def loads_from_any_folder(folder: str) -> bool:
    """Whether a Python app evidently finds its own file. ``env_file=".env"`` means that of the working folder."""
    survey = Survey(folder, NEARBY)
    sources = map(survey.read_code, survey.list_files(lambda name: name.endswith(".py")))
    code = "\n".join(remove_comments(decode_text(raw)) for raw in sources if may_load_dotenv("python", raw))
    return re.search(_FROM_SCRIPT, code) is not None and re.search(_FROM_WORKING_FOLDER, code) is None
