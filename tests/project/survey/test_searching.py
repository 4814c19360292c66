"""What `run` finds in a project's code and scripts: the files that they load, and the packages that they start."""

import json
import os

import pytest

from factorywager.project.survey.files import may_set_defaults, read_text, should_search_folder
from factorywager.project.survey.mode_files import collect_mentions, is_mentioned
from factorywager.project.survey.scripts.workspaces import list_started_packages

from ..dotenv.checkout import Checkout

LOAD = "load('.env.production')"
SUFFIXES = (
    ".py .js .cjs .mjs .jsx .ts .cts .mts .tsx .rb .rake .php .go .rs .sh .bash .mk .ini .cfg .toml .xml .yaml .yml"
)
SOURCES = [*(f"a{suffix}" for suffix in SUFFIXES.split()), "a.xml.dist", "Makefile", "package.json", "composer.json"]
PACKAGES = "@vue/cli-service @rsbuild/core @adonisjs/core nx gatsby react-native-dotenv custom-env"


def is_loaded(shop: Checkout, files: dict[str, str]) -> bool:
    """Whether the app in ``repository/app`` may load `.env.production`. The paths start from the app."""
    top = shop.root / "repository"
    shop.write({"repository/app/.env": "", **{f"repository/app/{name}": text for name, text in files.items()}})
    return is_mentioned("production", collect_mentions(str(top / "app"), str(top)))


@pytest.mark.parametrize(
    ("name", "text"),
    [
        *((name, LOAD) for name in ("a.py", "a.json", "a.jsonc", ".envrc", "Dockerfile", "../Makefile", "src/a/b.js")),
        *(("a.js", text) for text in ("`.env.${mode}`", "f'.env.{mode}'", "'.env.' + mode", "'.env' + suffix")),
        *(("a.sh", text) for text in (". .env.$MODE", "'.env.%s'", "dotenvx run --convention=nextjs")),
        *(("package.json", f'"{name}": "*"') for name in PACKAGES.split()),
        ("package.json", '"start": "dotenv -c -- node a.js"'),
        ("composer.json", '"laravel/framework": "*"'),
        ("Gemfile", "gem 'rails'"),
        ("Gemfile", "gem 'railties'"),
        ("a.js", "dotenvx.config({convention: 'nextjs'})"),
    ],
)
def test_code_that_may_load_the_file_of_a_mode_is_found(shop: Checkout, name: str, text: str) -> None:
    assert is_loaded(shop, {name: text})


@pytest.mark.parametrize(
    "files",
    [
        *({name: LOAD} for name in ("README.md", "factorywager.toml", "package-lock.json", "../../a.py", "dist/a.js")),
        *({"a.py": text} for text in (f"# {LOAD}", "'.env.production.example'", "'.env.production2'", "'.env.test'")),
        {"a.js": "load('.env'); process.env.production; process.env.${name}"},
        {"a.xml": f"<!--\n{LOAD}\n-->"},
        {"a.sh": "lint --convention=pep8"},
        {"a.sh": "dotenvx run"},
        {"package.json": '"express": "*"'},
        {"tools/pyvenv.cfg": "", "tools/a.py": LOAD},
    ],
    ids=str,
)
def test_dotenv_file_mentioned_only_in_docs_comments_or_build_output_is_not_seen_as_loaded(
    shop: Checkout, files: dict[str, str]
) -> None:
    assert not is_loaded(shop, files)


@pytest.mark.parametrize(("folder", "name"), [("lib", "src/settings.py"), ("config", "a.py")])
def test_search_for_dotenv_loading_code_reads_likely_files_first_in_a_large_project(
    shop: Checkout, folder: str, name: str
) -> None:
    assert is_loaded(shop, {**{f"{folder}/{number}.py": "" for number in range(300)}, name: LOAD})


def test_may_set_defaults_accepts_source_files_and_scripts_but_not_dockerfile_or_readme() -> None:
    assert [name for name in [*SOURCES, "Dockerfile", "README.md"] if may_set_defaults(name)] == SOURCES


def test_dependencies_and_build_output_are_not_searched() -> None:
    own = ["src", ".devcontainer", ".docker", ".envs", ".vscode"]
    others = ["node_modules", "vendor", "venv", "site-packages", "__pycache__", "dist", "build", "target", "coverage"]
    assert list(filter(should_search_folder, [*own, *others, ".git"])) == own


def test_read_text_returns_an_empty_string_for_an_unreadable_path(shop: Checkout) -> None:
    assert [read_text(path) for path in ("missing.py", ".git", "a\0.py")] == [""] * 3


@pytest.mark.parametrize(
    ("line", "scripts", "is_only_packages"),
    [
        *((line, {}, True) for line in ("turbo dev", "npx lerna run dev", "yarn workspace web dev", "pnpm -r dev")),
        *((line, {}, True) for line in ("npm run dev --workspaces", "npm run dev -w web", "bun run --filter web dev")),
        ("npm run dev", {"dev": "turbo dev"}, True),
        ("npm run dev", {"dev": "node a.js"}, False),
        ("npm run dev", {"dev": "turbo dev", "predev": "node a.js"}, False),
        ("npm run dev", {"dev": "turbo dev", "postdev": "node a.js"}, False),
        *(("npm run dev", {"dev": f"turbo dev {sign} node a.js"}, False) for sign in ";&|"),
        *((line, {}, False) for line in ("node a.js", "node turbo dev", "npm run dev -- -w", "turbo run //#dev")),
        *((f"npm run dev -ws {option}", {}, False) for option in ("--include-workspace-root", "-iwr")),
    ],
)
def test_list_started_packages_is_empty_if_the_command_may_run_at_the_root(
    shop: Checkout, line: str, scripts: dict[str, str], is_only_packages: bool
) -> None:
    shop.write({f"{folder}/package.json": "{}" for folder in ("apps/web", "apps/web/inner", "node_modules/a")})
    shop.write({"package.json": json.dumps({"scripts": scripts})})
    assert list_started_packages(line.split(), str(shop.root)) == ({f"apps{os.sep}web"} if is_only_packages else set())
