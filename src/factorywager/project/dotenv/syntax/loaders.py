"""The programs that load dotenv files, and how each one treats the environment.

tests/migration/loaders checks the rows against the real programs.  It does not run ``docker --env-file``, and runs
dotenvy only through uv.  tests/migration/frameworks runs the tools that count as one of these loaders.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from typing import Final

from factorywager.model.named_tuple import NamedTuple


class DotenvLoader(NamedTuple):
    """The behavior of one dotenv loader.

    Attributes:
        name: its name in the manifest.
        title: its name in messages; a general one if other tools, such as Expo for Next.js, count as this loader.
        syntax: the dialect in which it reads values; see `value_syntax`.
        expands: whether it replaces ``${NAME}`` with that variable of the environment.
        preloadable: whether a preload script can expand references for it; see `preload`.
        ignores_environment: whether it ignores the environment: a value has to come through the file.
        overrides: whether the file wins over the caller's variable.
        keeps_unset: whether ``${NAME}`` stays as literal text if the variable is not set.
        skips_local: whether it leaves out ``.env.local`` in test mode.
        prefers_local: whether ``.env.local`` wins over the file of a mode, which it loads by itself.
        reexpands: whether it expands ``$`` again in a value that it got from the environment.
        expands_environment: whether it does so even if no file has a line for the variable.
        is_isolated: whether it also expands a file without the environment, and so needs the preload.
        modes: those whose files, such as ``.env.production``, it loads without being given their names.
        runtime: the one whose start hook serves it; ``None`` if only `fw run` does.
    """

    name: str
    title: str
    syntax: str
    expands: bool = True
    preloadable: bool = False
    ignores_environment: bool = False
    overrides: bool = False
    keeps_unset: bool = False
    skips_local: bool = False
    prefers_local: bool = False
    reexpands: bool = False
    expands_environment: bool = False
    is_isolated: bool = False
    modes: tuple[str, ...] = ()
    runtime: str | None = None


NODE: Final = "node"
PYTHON: Final = "python"

TURBO: Final = "turbo"
TOX: Final = "tox"
RUNNERS: Final = (TURBO, TOX)
"""Task runners that filter the environment.  The manifest lists them among the loaders, though they load no file."""

SCRIPT_LOADERS: Final = ("shell", "make")
UNKNOWN: Final = "unknown"

NX_FILE: Final = "nx.json"
PARCEL_FILE: Final = ".parcelrc"
ISOLATING_FILES: Final = frozenset({NX_FILE, PARCEL_FILE})
"""The manifest lists one of these under ``others`` if that tool loads the folder's files; see `list_loaders`.

Earlier versions would reject a new name under ``loaders``, and with it a teammate's manifest.
"""

ANY_MODE: Final = ("*",)
_USUAL_MODES: Final = ("development", "test", "production")

LOADERS: Final[Mapping[str, DotenvLoader]] = {
    loader.name: loader
    for loader in (
        # Node and Bun
        DotenvLoader("dotenv", "Node's dotenv", "node", expands=False, preloadable=True, runtime=NODE),
        DotenvLoader(
            "dotenv-override",
            "dotenv with override",
            "node",
            expands=False,
            preloadable=True,
            overrides=True,
            runtime=NODE,
        ),
        DotenvLoader(
            "dotenv-parse",
            "dotenv.parse",
            "node",
            expands=False,
            preloadable=True,
            ignores_environment=True,
            runtime=NODE,
        ),
        DotenvLoader(
            "dotenv-flow",
            "dotenv-flow",
            "node",
            expands=False,
            preloadable=True,
            skips_local=True,
            modes=ANY_MODE,
            runtime=NODE,
        ),
        DotenvLoader("env-cmd", "env-cmd", "env-cmd", expands=False, preloadable=True, overrides=True, runtime=NODE),
        DotenvLoader("node", "node --env-file", "node", expands=False, preloadable=True, runtime=NODE),
        DotenvLoader(
            "wrangler",
            "Wrangler",
            "dotenv-cli",
            expands=False,
            preloadable=True,
            ignores_environment=True,
            runtime=NODE,
        ),
        DotenvLoader("dotenv-expand", "dotenv-expand", "expand", reexpands=True, runtime=NODE),
        DotenvLoader("dotenv-cli", "dotenv-cli", "dotenv-cli", reexpands=True, expands_environment=True, runtime=NODE),
        DotenvLoader("dotenvx", "dotenvx", "dotenvx", reexpands=True, runtime=NODE),
        DotenvLoader(
            "next",
            "your dotenv loader",
            "expand",
            skips_local=True,
            prefers_local=True,
            reexpands=True,
            modes=_USUAL_MODES,
            runtime=NODE,
        ),
        DotenvLoader("vite", "Vite", "expand", reexpands=True, modes=ANY_MODE, runtime=NODE),
        DotenvLoader("bun", "Bun", "bun", skips_local=True, prefers_local=True, modes=_USUAL_MODES),
        # Python
        DotenvLoader("python-dotenv", "python-dotenv", "python", runtime=PYTHON),
        DotenvLoader("python-dotenv-override", "python-dotenv with override", "python", overrides=True, runtime=PYTHON),
        DotenvLoader("dotenv-values", "dotenv_values", "python", ignores_environment=True, runtime=PYTHON),
        DotenvLoader("pydantic-settings", "pydantic-settings", "python", runtime=PYTHON),
        DotenvLoader("django-environ", "django-environ", "django-environ", expands=False, runtime=PYTHON),
        DotenvLoader("python-decouple", "python-decouple", "decouple", expands=False, runtime=PYTHON),
        DotenvLoader("starlette", "Starlette's Config", "decouple", expands=False, runtime=PYTHON),
        DotenvLoader("uv", "uv --env-file", "dotenvy", runtime=PYTHON),
        # PHP, Ruby, Go, Rust
        DotenvLoader("phpdotenv", "phpdotenv", "phpdotenv", keeps_unset=True),
        DotenvLoader("symfony", "Symfony", "symfony", skips_local=True, modes=ANY_MODE),
        DotenvLoader("ruby-dotenv", "Ruby's dotenv", "ruby", skips_local=True),
        DotenvLoader("foreman", "your Procfile runner", "foreman", expands=False, preloadable=True, overrides=True),
        DotenvLoader("viper", "Viper", "gotenv", ignores_environment=True),
        DotenvLoader("viper-env", "Viper with AutomaticEnv", "gotenv"),
        DotenvLoader("godotenv", "your dotenv loader", "godotenv", expands=False),
        DotenvLoader("dotenvy", "dotenvy", "dotenvy"),
        # Containers and shells
        DotenvLoader("compose", "Docker Compose", "compose"),
        DotenvLoader("compose-env-file", "Compose's env_file", "compose", ignores_environment=True),
        DotenvLoader("docker-env-file", "docker --env-file", "docker", expands=False, ignores_environment=True),
        DotenvLoader("shell", "a shell that sources it", "shell", overrides=True),
        DotenvLoader("make", "make", "make", overrides=True, reexpands=True),
        DotenvLoader(UNKNOWN, "an unknown loader", "python", expands=False, modes=ANY_MODE),
    )
}


SYNTAXES_NEEDING_BRACES: Final = ("python", "phpdotenv", "make")
"""The syntaxes in which ``${NAME}`` is a variable, but ``$NAME`` is not."""

SYNTAXES_EXPANDING_SINGLE_QUOTES: Final = ("python", "expand", "bun")
"""The syntaxes that expand the variable in ``URL='${HOST}/api'``."""

SYNTAXES_KEEPING_QUOTES: Final = ("docker", "make")
"""The syntaxes in which quotes are part of the value. If a project has only these, the later one decides."""

LOADERS_EXPANDING_FROM_FILE: Final = ("dotenv-values", "pydantic-settings", "viper", "viper-env", "godotenv")
"""The loaders that take ``${HOST}`` from the file even if the caller has set it, as all with ``overrides`` do."""

LOADERS_WITH_VARIANTS: Final = ("foreman", "dotenv-expand", "dotenv-cli")
"""The loaders that also stand for a tool which treats references or ``$`` differently; see `usage.tools`."""


# Text that a loader alters in the value of a reference, however it is escaped.  dotenv-expand and dotenvx pass the
# value to JavaScript's String.replace, which has patterns of its own.  Ruby's dotenv would run $(...) as a command.
_ALTERED_BY_JAVASCRIPT: Final = ("$&", "$`", "$'", "$(", "\\$")
_ALTERED_BY_SYNTAX: Final[Mapping[str, tuple[str, ...]]] = {
    "expand": _ALTERED_BY_JAVASCRIPT,
    "dotenvx": _ALTERED_BY_JAVASCRIPT,
    "dotenv-cli": ("$",),  # expands once or twice, depending on its version
    "make": ("$",),
    "ruby": ("$(",),
    "symfony": ("\\\\",),
}


def list_loaders(names: Iterable[str], others: Iterable[str]) -> list[DotenvLoader]:
    """Return the rows for the ``loaders`` and ``others`` of a manifest's ``[dotenv]`` table."""
    loaders = [LOADERS[name] for name in names if name in LOADERS]
    if ISOLATING_FILES.isdisjoint(others):
        return loaders
    return [row._replace(is_isolated=True, preloadable=True) if row.syntax == "expand" else row for row in loaders]


def keeps_escaped_dollar(loader: DotenvLoader) -> bool:
    """Whether a loader is known to keep the backslash before a ``$`` in single quotes."""
    return loader.name != UNKNOWN and loader.syntax not in ("expand", "bun", "dotenv-cli", "dotenvx")


def escape_for_loaders(value: str, loaders: Iterable[DotenvLoader]) -> str | None:
    """The text that a reference's variable must hold so that each of these loaders yields the value.

    Returns ``None`` if no text does that.
    """
    texts = {_escape_for_loader(value, loader) for loader in loaders} or {value}
    return texts.pop() if len(texts) == 1 else None


def is_expanded_again(loaders: Iterable[DotenvLoader], value: str) -> bool:
    """Whether a loader alters a value from the environment, if one of its files has a line for the variable."""
    return "$" in value and any(loader.reexpands for loader in loaders)


def _escape_for_loader(value: str, loader: DotenvLoader) -> str | None:
    if any(text in value for text in _ALTERED_BY_SYNTAX.get(loader.syntax, ())):
        return None
    if loader.syntax == "gotenv" and "=" in value and ("\n" in value or "\r" in value):
        return None  # older versions of Viper read the rest as more assignments
    # Every $, even one that starts no name: in a line that is built from this value, it would end the expansion.
    return value.replace("$", "\\$") if loader.reexpands else value
