"""Let a profile's variables win in foreman, where a line of ``.env`` would replace the environment's value.

``preload_foreman.rb`` does that. These variables configure it:

- ``FW_FOREMAN_VARIABLES`` has the names, with spaces between them.
- ``FW_FOREMAN_FILES`` has the files whose lines lose, one on each line. A file such as ``.env.test`` still wins.
"""

import re
from collections.abc import Mapping, Sequence
from typing import TYPE_CHECKING, Final

from factorywager.project.dotenv.preload import add_preloads
from factorywager.project.dotenv.syntax.loaders import LOADERS
from factorywager.project.survey.recorded_loaders import PROCFILE_LOADERS

if TYPE_CHECKING:
    from factorywager.project.dotenv.layout import DotenvLayout

_OTHER_PROGRAMS: Final = frozenset(PROCFILE_LOADERS) - {"foreman"}


def list_contested(layout: DotenvLayout, argv: Sequence[str], variables: Mapping[str, str]) -> list[str]:
    """Return those of a command's variables that the profile sets, and for which foreman has a line too."""
    if not _OTHER_PROGRAMS.isdisjoint(word for argument in argv for word in re.split(r"[\s/]", argument)):
        return []

    lines = filter(None, map(layout.find_base_line, variables))
    return [line.name for line in lines if line.form == "value" and layout.is_set_by_profile(line.name)]


def build_variables(
    layout: DotenvLayout, names: Sequence[str], environment: Mapping[str, str], earlier: Mapping[str, str]
) -> dict[str, str]:
    """Return the variables that start and configure the preload; none without names.

    Args:
        environment: the caller's variables.
        earlier: the variables that `fw` sets, which may have the result for another folder.
    """
    if not names:
        return {}
    paths = [file.real_path for file in layout.imported if file.mode is None]
    return {
        "FW_FOREMAN_VARIABLES": " ".join([*earlier.get("FW_FOREMAN_VARIABLES", "").split(), *names]),
        "FW_FOREMAN_FILES": "\n".join([*earlier.get("FW_FOREMAN_FILES", "").splitlines(), *paths]),
        **add_preloads([LOADERS["foreman"]], {**environment, **earlier}),
    }
