"""Read ``.env`` for a program that has no manifest, as ``load_dotenv()`` did."""

import os
import sys
from collections.abc import Iterator, Sequence
from contextlib import suppress

from factorywager.model.paths import get_current_directory, identify_path
from factorywager.project.dotenv.delivery.python_syntax import expand_template, has_reference_text, list_templates
from factorywager.project.dotenv.layout import MAX_DOTENV_BYTES
from factorywager.project.dotenv.syntax.lines import index_lines
from factorywager.system.files.reading import decode_file_text, read_regular_file


def read_lone_dotenv(files: Sequence[str], directory: str | None, *, override: bool) -> dict[str, str | None]:
    """Return the variables of the program's ``.env``, with ``None`` for those that need a stored secret.

    Args:
        files: the program's source files, innermost first.
        directory: where to start the search instead.
        override: whether the file wins over the environment. If not, the result has the environment's value.
    """
    if os.environ.get("PYTHON_DOTENV_DISABLED", "").casefold() in ("1", "true", "t", "yes", "y"):
        return {}
    for folder in _list_folders(files, directory):
        path = os.path.join(folder, ".env")
        with suppress(OSError):
            real_path = identify_path(path)
            if _is_trusted(real_path):
                text = decode_file_text(read_regular_file(real_path, MAX_DOTENV_BYTES))
                return _read_values(text, override=override)
    return {}


def _list_folders(files: Sequence[str], directory: str | None) -> Iterator[str]:
    """python-dotenv searches upwards from the file that calls it. Other loaders read the current folder."""
    caller = next(filter(os.path.isfile, files), None)
    folder = os.path.abspath(directory or (os.path.dirname(caller) if caller else None) or get_current_directory())
    yield folder
    while (parent := os.path.dirname(folder)) != folder:
        folder = parent
        yield folder
    if directory is None:
        yield get_current_directory()


def _is_trusted(path: str) -> bool:
    """Another user's /tmp/.env must not set the variables of a program below /tmp."""
    if sys.platform == "win32":
        return True
    is_shared_folder = os.stat(os.path.dirname(path)).st_mode & 0o002
    return not is_shared_folder or os.stat(path).st_uid in (0, os.geteuid())


def _read_values(text: str, *, override: bool) -> dict[str, str | None]:
    templates = list_templates(text)
    stored = [name for name, line in index_lines(text).items() if line.form == "comment"]
    stored += [name for name, template in dict(templates).items() if has_reference_text(template)]
    values = {name: _get_inherited_secret(name) for name in stored}

    def look_up(name: str, default: str) -> str | None:
        return values[name] if name in values else os.environ.get(name, default)

    for name, template in templates:
        if name not in stored:
            is_environment_first = name in os.environ and not override
            values[name] = os.environ[name] if is_environment_first else expand_template(template, look_up)
        elif values[name] is None:
            # `fw run` may have set the reference's variable.
            expanded = expand_template(template, look_up)
            if expanded and not has_reference_text(expanded):
                values[name] = expanded
    return values


def _get_inherited_secret(name: str) -> str | None:
    """Return a secret's value from the environment, or ``None`` if nothing has set it."""
    value = os.environ.get(name)
    # An earlier loader may have left an empty text or the reference.
    if not value or has_reference_text(value):
        return None
    return value
