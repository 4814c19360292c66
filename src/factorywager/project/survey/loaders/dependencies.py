"""Find the frameworks and dotenv libraries that a project depends on."""

import re
from collections.abc import Collection, Iterator, Mapping
from typing import Final

from factorywager.project.dotenv.syntax.loaders import UNKNOWN
from factorywager.project.survey.files import Survey, join_paths
from factorywager.project.survey.packages import PackageManifest
from factorywager.project.survey.recorded_loaders import VITE_PACKAGES
from factorywager.project.survey.serverless_config import SERVERLESS_PLUGIN

from .code import MODE_FILES, STANDARD_FILES
from .commands import PROCFILE_RUNNER
from .dotenvx import identify_dotenvx
from .tools import FOREMAN, GODOTENV, HONCHO, NEST, NEXT, NUXT, NX, PARCEL, Tool, assume_tool
from .uses import Caveat, LoaderUse

_ONLY_DOTENV: Final = (".env",)
_WITH_LOCAL: Final = (".env", ".env.local")

_LoaderTable = Mapping[str, tuple[str, tuple[str, ...]]]

# Frameworks and tools that load files by themselves: the loader that they embed or behave like, and its files.
_FRAMEWORKS: Final[Mapping[str, _LoaderTable]] = {
    "node": {
        "next": ("next", STANDARD_FILES),
        # dotenv-expand with Next's order of files, in which tests skip .env.local
        **dict.fromkeys(("expo", "react-scripts", "parcel"), ("next", STANDARD_FILES)),
        **dict.fromkeys(VITE_PACKAGES, ("vite", MODE_FILES)),
        "vitest": ("vite", (*_WITH_LOCAL, ".env.test", ".env.test.local")),
        **dict.fromkeys(("nuxt", "nuxt3", "nitropack", "nitro"), ("dotenv-expand", _ONLY_DOTENV)),
        **dict.fromkeys(("@vue/cli-service", "@rsbuild/core", "nx"), ("dotenv-expand-modes", MODE_FILES)),
        "@adonisjs/core": ("adonis", MODE_FILES),
        **dict.fromkeys(("@strapi/strapi", "drizzle-kit", "fastify-cli", "@remix-run/dev"), ("dotenv", _ONLY_DOTENV)),
        "gatsby": ("dotenv-parse", (".env.development", ".env.production")),
        "react-native-config": (UNKNOWN, MODE_FILES),
        "react-native-dotenv": ("dotenv-parse", STANDARD_FILES),  # it replaces `process.env.NAME` only for a line
    },
    "python": {"pytest-dotenv": ("python-dotenv", _ONLY_DOTENV), "honcho": ("honcho", _ONLY_DOTENV)},
    "php": {
        **dict.fromkeys(("laravel/framework", "laravel/lumen-framework"), ("phpdotenv", MODE_FILES)),
        "symfony/dotenv": ("symfony", MODE_FILES),
        "codeigniter4/framework": ("phpdotenv", _ONLY_DOTENV),
    },
    "ruby": {"dotenv-rails": ("ruby-dotenv", MODE_FILES), "foreman": ("foreman", _ONLY_DOTENV)},
    "rust": {"sqlx": ("dotenvy", _ONLY_DOTENV), "diesel": ("dotenvy", _ONLY_DOTENV)},
}

# Libraries that load files only when they are called.
_LIBRARIES: Final[Mapping[str, _LoaderTable]] = {
    "node": {
        **dict.fromkeys(("dotenv", "dotenv-safe", "dotenv-defaults", "dotenv-extended"), ("dotenv", _ONLY_DOTENV)),
        "@nestjs/config": ("dotenv", _ONLY_DOTENV),
        "dotenv-expand": ("dotenv-expand", _ONLY_DOTENV),
        "dotenv-cli": ("dotenv-cli", _ONLY_DOTENV),
        "dotenv-flow": ("dotenv-flow", MODE_FILES),
        "@dotenvx/dotenvx": ("dotenvx", _ONLY_DOTENV),
        "@next/env": ("next", STANDARD_FILES),
        "env-cmd": ("env-cmd", _ONLY_DOTENV),
    },
    "python": {
        **dict.fromkeys(("python-dotenv", "environs", "dotenv"), ("python-dotenv", _ONLY_DOTENV)),
        **{name: (name, _ONLY_DOTENV) for name in ("pydantic-settings", "django-environ", "python-decouple")},
    },
    "php": {"vlucas/phpdotenv": ("phpdotenv", _ONLY_DOTENV)},
    "ruby": {"dotenv": ("ruby-dotenv", _ONLY_DOTENV)},
    "go": {"github.com/joho/godotenv": ("godotenv", _ONLY_DOTENV), "github.com/spf13/viper": ("viper", _ONLY_DOTENV)},
    "rust": {"dotenvy": ("dotenvy", _ONLY_DOTENV), "dotenv": ("dotenvy", _ONLY_DOTENV)},
}

# What messages call those packages. Any other goes by its own name.
_TOOLS: Final = {
    "next": NEXT,
    "expo": Tool("Expo"),
    "react-scripts": Tool("Create React App"),
    "parcel": PARCEL,
    "nx": NX,
    "vite": Tool("Vite"),
    "vite-plus": Tool("Vite+"),
    "vitest": Tool("Vitest"),
    "astro": Tool("Astro"),
    "@sveltejs/kit": Tool("SvelteKit"),
    "@react-router/dev": Tool("React Router"),
    "nuxt": NUXT,
    "nuxt3": assume_tool("nuxt3"),
    "@vue/cli-service": Tool("Vue CLI"),
    "@rsbuild/core": Tool("Rsbuild"),
    "@adonisjs/core": Tool("AdonisJS"),
    "@strapi/strapi": Tool("Strapi"),
    "@remix-run/dev": Tool("Remix"),
    "gatsby": Tool("Gatsby"),
    "@nestjs/config": NEST,
    "honcho": HONCHO,
    "foreman": FOREMAN,
    "laravel/framework": Tool("Laravel"),
    "laravel/lumen-framework": Tool("Lumen"),
    "symfony/dotenv": Tool("Symfony"),
    "codeigniter4/framework": assume_tool("CodeIgniter"),
    "github.com/joho/godotenv": GODOTENV,
    "github.com/spf13/viper": Tool("Viper"),
    "sqlx": assume_tool("SQLx"),
    "diesel": assume_tool("Diesel"),
}

# More loaders that count as a call of one of a language's libraries.
_VARIANTS: Final[Mapping[str, tuple[str, ...]]] = {"python": ("dotenv-values", "starlette")}

# A tool's plugin loads the file by itself, whichever library the project's code calls.
_PLUGIN_NAME: Final = re.compile(r"(?:^|[/-])(?:plugin|serverless|cypress|grunt|gulp)(?:-|$)")

_CAVEATS: Final = {
    "honcho": PROCFILE_RUNNER,
    "react-native-config": Caveat(
        "react-native-config reads only {file}, so the app gets none of the moved secrets",
        "advice",
        loss="react-native-config ({evidence}) reads only the file, so the app would not get it",
    ),
}


def find_framework_uses(survey: Survey, package: PackageManifest) -> Iterator[LoaderUse]:
    """The loaders that run without a call in the project's code."""
    folder, needs = package.folder, package.dependencies
    files = survey.folders.get(folder, [])
    if package.language == "node":  # in a workspace, the dependency may be listed only at the root
        started = re.findall(
            r"(?:^|[ \"])(next|vite|astro|nuxt)(?= (?:dev|build|start)\b|$)", "\n".join(package.scripts), re.M
        )
        configured = re.findall(r"(?m)^(next|vite|vitest|astro|nuxt)\.config\.", "\n".join(files))
        needs = {**dict.fromkeys((*started, *configured), ""), **needs}

    for name, (loader, names) in _FRAMEWORKS.get(package.language, {}).items():
        if name in needs and not (name == "@remix-run/dev" and "vite" in needs):
            yield _make_use(package, loader, names, _find_tool(name))._replace(caveat=_CAVEATS.get(name))
    if package.language == "node":
        yield from _find_node_tool_uses(package, files)
    elif package.language == "python":
        if "flask" in needs and "python-dotenv" in needs:
            yield LoaderUse("python-dotenv", package.path, survey.find_upward(folder), tool=Tool("Flask"))
        if package.path.endswith("Pipfile"):
            yield _make_use(package, "python-dotenv-override", _ONLY_DOTENV, Tool("Pipenv"))
    elif package.language == "ruby" and "dotenv" in needs and {"rails", "railties"} & needs.keys():
        yield _make_use(package, "ruby-dotenv", MODE_FILES)


def _find_node_tool_uses(package: PackageManifest, files: list[str]) -> Iterator[LoaderUse]:
    """The tools whose files depend on their configuration."""
    needs = package.dependencies
    configured = any(name.startswith("wrangler.") for name in files)
    if configured or "wrangler" in needs:
        yield _make_use(package, "wrangler", (".dev.vars", ".dev.vars.*"))
    if configured and ".dev.vars" not in files:
        yield _make_use(package, "wrangler", _WITH_LOCAL)
    if package.manager == "bun" or {"bun", "bun-types", "@types/bun"} & needs.keys():
        yield _make_use(package, "bun", STANDARD_FILES)


def _make_use(package: PackageManifest, loader: str, names: Collection[str], tool: Tool | None = None) -> LoaderUse:
    return LoaderUse(loader, package.path, join_paths(package.folder, names), tool=tool)


def _find_tool(name: str) -> Tool:
    return _TOOLS.get(name) or Tool(name)


def find_library_uses(package: PackageManifest, called: Collection[str], has_code: bool) -> Iterator[LoaderUse]:
    """The default files of dotenv plugins, and of libraries in a project where no call of any was found.

    Args:
        called: the loaders that the project's code and scripts use.
        has_code: whether it has source files in the package's language.
    """
    table = _LIBRARIES.get(package.language, {})
    families = (*(loader for loader, _ in table.values()), *_VARIANTS.get(package.language, ()))
    has_call = any(loader.startswith(families) for loader in called)

    # Beside a framework that loads the file, a library that the code never calls is a leftover.
    frameworks = _FRAMEWORKS.get(package.language, {})
    is_guess = has_code and not frameworks.keys().isdisjoint(package.dependencies)
    has_wrapper = not {"dotenv-expand", "dotenv-cli"}.isdisjoint(package.dependencies)

    for name in package.dependencies:
        if name in frameworks:
            continue
        if name == "dotenv" and has_wrapper:
            continue
        if name not in table:
            yield from _find_unknown_uses(package, name, has_call=has_call)
        elif not has_call:
            loader, files = table[name]
            if loader == "dotenvx":
                loader = identify_dotenvx(package.folder)
            yield _make_use(package, loader, files, _find_tool(name))._replace(is_guess=is_guess)


def _find_unknown_uses(package: PackageManifest, name: str, *, has_call: bool) -> Iterator[LoaderUse]:
    """Yield a use for a dependency that only its name shows to be a dotenv loader."""
    if "dotenv" not in name.lower() or name.startswith(("@types/", "eslint", "prettier")):
        return
    if name == SERVERLESS_PLUGIN:  # see `find_serverless_uses`
        return
    use = _make_use(package, UNKNOWN, _ONLY_DOTENV)
    if package.language == "node" and _PLUGIN_NAME.search(name):
        yield use
    elif not has_call:
        yield use._replace(is_guess=True)
