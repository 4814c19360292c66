"""Choose the example from which a missing dotenv file is made."""

import os
from typing import TYPE_CHECKING

from factorywager.model.paths import identify_path
from factorywager.project.location import is_within

from .syntax.file_names import LOCAL_SUFFIX, find_file_mode, list_examples_of

if TYPE_CHECKING:
    from collections.abc import Sequence

    from .layout import DotenvLayout


def choose_examples(layout: DotenvLayout) -> dict[str, str]:
    """The example of each file that `setup` creates if it is missing, by that file's path."""
    paths = list_paths(layout, None)
    # A project may keep its settings only in the file of a mode, as Gatsby does in .env.development.
    if not paths and (missing := layout.find_missing_file()) and is_in_repository(layout, missing):
        paths = [missing]

    return find_examples(layout, paths)


def find_examples(layout: DotenvLayout, paths: Sequence[str]) -> dict[str, str]:
    """The example of each of these files, if it has one."""
    example_by_path = {}
    for path in paths:
        base_path = path.removesuffix(LOCAL_SUFFIX)
        stems = [path] if base_path in paths or os.path.lexists(base_path) else [path, base_path]
        folder = os.path.dirname(path)
        beside = layout.nearby.list_folder(folder)
        examples = [example for stem in stems for example in list_examples_of(stem, beside)]
        if usable := [example for example in examples if os.path.isfile(example) and is_in_repository(layout, example)]:
            example_by_path[path] = usable[0]
    return example_by_path


def list_paths(layout: DotenvLayout, mode: str | None) -> list[str]:
    """The table's files of one mode, the strongest first."""
    paths = [layout.resolve_path(file) for file in layout.table.files if find_file_mode(layout.table, file) == mode]
    return sorted(
        (path for path in paths if is_within(path, layout.search_root)),
        key=lambda path: not path.endswith(LOCAL_SUFFIX),
    )


def is_in_repository(layout: DotenvLayout, path: str) -> bool:
    """Whether a path stays in the repository; a manifest or a link may name any file."""
    return is_within(identify_path(path), layout.search_root)
