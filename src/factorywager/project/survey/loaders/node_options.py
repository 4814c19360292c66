"""Find what overwrites ``NODE_OPTIONS``, and so drops the Node hook and the preload that expands references."""

import os
import re
from collections.abc import Callable
from typing import Final

_ASSIGNMENT: Final = re.compile(r"""\bNODE_OPTIONS=((?:"[^"]*"|'[^']*'|[^\s"';&|])*)""")
_CROSS_ENV: Final = re.compile(r"\bcross-env(?:-shell)? +(?:\w+=\S* +)*$")
# These start a `node` without finding the shim first: by its path, with another PATH, or through a version manager.
_BYPASSES_SHIM: Final = re.compile(
    r"npm_node_execpath|\$\{?NODE\b|/node\b(?![-./])|\bPATH=|\b(?:nvm|fnm|volta|mise|asdf|nodenv) +(?:exec|run|use|x)\b"
)
# npm and pnpm give every script this value.
_SETTINGS: Final = {
    ".npmrc": re.compile(r"(?m)^[ \t]*node-options[ \t]*=(?!.*\$\{NODE_OPTIONS).*\w"),
    "pnpm-workspace.yaml": re.compile(r"(?m)^nodeOptions:(?!.*\$\{NODE_OPTIONS).*\w"),
}


def overwrites_options(script: str) -> bool:
    """An assignment by cross-env does no harm: it runs in Node, and passes the preload and a hook's secrets on."""
    return any(
        "NODE_OPTIONS" not in match[1] and not _CROSS_ENV.search(script[: match.start()])
        for match in _ASSIGNMENT.finditer(script)
    )


def drops_preload(script: str, *, has_shim: bool) -> bool:
    """Whether a script overwrites the variable, and the `node` shim of `fw run` cannot restore it."""
    return overwrites_options(script) and (not has_shim or _BYPASSES_SHIM.search(script) is not None)


def list_overwriting_files(folder: str, read_text: Callable[[str], str]) -> list[str]:
    """Return the package managers' files in a folder that overwrite the variable."""
    patterns = {os.path.join(folder, name): pattern for name, pattern in _SETTINGS.items()}
    return [path for path, pattern in patterns.items() if pattern.search(read_text(path))]
