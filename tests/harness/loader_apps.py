"""For each loader, the files by which a real project shows that it uses it."""

import json
from collections.abc import Mapping
from typing import NamedTuple

from .loaders import DOTENV_LAYERS, PROBES, PYTHON_LAYERS, Probe


class App(NamedTuple):
    """A project without its dotenv files, and the probe that loads them as it would."""

    probe: Probe
    files: Mapping[str, str]


def write_package(dev: str, *dependencies: str, **more: object) -> str:
    """The text of a package.json."""
    needs = dict.fromkeys(dependencies, "*")
    return json.dumps({"name": "shop", "scripts": {"dev": dev}, "dependencies": needs, **more}, indent=2)


def _node(dev: str, *dependencies: str, source: str = "") -> dict[str, str]:
    return {"package.json": write_package(dev, *dependencies), "index.js": source + "console.log(process.env.PORT);\n"}


def _python(requirement: str, source: str) -> dict[str, str]:
    return {"requirements.txt": requirement + "\n", "settings.py": source}


def _go(module: str, body: str) -> dict[str, str]:
    return {
        "go.mod": f"module example.com/shop\n\ngo 1.22\n\nrequire {module} v1.5.1\n",
        "main.go": f'package main\n\nimport "{module}"\n\nfunc main() {{\n{body}}}\n',
    }


def _composer(package: str) -> dict[str, str]:
    return {"composer.json": json.dumps({"require": {package: "*"}})}


_VIPER = '\tviper.SetConfigFile(".env")\n{}\tviper.ReadInConfig()\n'
_SERVICE = "services:\n  app:\n    image: shop\n"

_FILES = {
    "dotenv": _node("node index.js", "dotenv", source='require("dotenv").config();\n'),
    "dotenv-override": _node("node index.js", "dotenv", source='require("dotenv").config({ override: true });\n'),
    "dotenv-parse": _node(
        "node index.js", "dotenv", source='const env = require("dotenv").parse(require("fs").readFileSync(".env"));\n'
    ),
    "dotenv-flow": _node("node index.js", "dotenv-flow", source='require("dotenv-flow").config();\n'),
    "env-cmd": _node("env-cmd -- node index.js", "env-cmd"),
    "node": _node("node --env-file=.env index.js"),
    "dotenv-expand": _node(
        "node index.js",
        "dotenv",
        "dotenv-expand",
        source='require("dotenv-expand").expand(require("dotenv").config());\n',
    ),
    "dotenv-cli": _node("dotenv -- node index.js", "dotenv-cli"),
    "dotenvx": _node("dotenvx run -- node index.js", "@dotenvx/dotenvx"),
    "dotenvx-unexpanded": _node("dotenvx run --no-expand -- node index.js", "@dotenvx/dotenvx"),
    "next": _node("next dev", "next", "react"),
    "vite": _node("vite", "vite"),
    "bun": {**_node("bun run index.js"), "bun.lock": "{}\n"},
    "python-dotenv": _python("python-dotenv", "from dotenv import load_dotenv\n\nload_dotenv()\n"),
    "python-dotenv-override": _python(
        "python-dotenv", "from dotenv import load_dotenv\n\nload_dotenv(override=True)\n"
    ),
    "dotenv-values": _python("python-dotenv", 'from dotenv import dotenv_values\n\nconfig = dotenv_values(".env")\n'),
    "pydantic-settings": _python(
        "pydantic-settings",
        "from pydantic_settings import BaseSettings, SettingsConfigDict\n\n\nclass Settings(BaseSettings):\n"
        '    model_config = SettingsConfigDict(env_file=(".env", ".env.local"), extra="ignore")\n',
    ),
    "django-environ": _python(
        "django-environ", 'import environ\n\nenv = environ.Env()\nenviron.Env.read_env(".env")\n'
    ),
    "python-decouple": _python("python-decouple", 'from decouple import config\n\nPORT = config("PORT")\n'),
    "starlette": _python("starlette", 'from starlette.config import Config\n\nconfig = Config(".env")\n'),
    "uv": {
        "pyproject.toml": '[project]\nname = "shop"\nversion = "1"\n',
        "Makefile": "dev:\n\tuv run --env-file .env main.py\n",
    },
    "phpdotenv": {
        **_composer("vlucas/phpdotenv"),
        "index.php": "<?php\nDotenv\\Dotenv::createImmutable(__DIR__)->load();\n",
    },
    "symfony": _composer("symfony/dotenv"),
    "ruby-dotenv": {"Gemfile": 'gem "rails"\ngem "dotenv-rails"\n'},
    "foreman": {"Gemfile": 'gem "foreman"\n', "Procfile": "web: ruby app.rb\n"},
    "viper": _go("github.com/spf13/viper", _VIPER.format("")),
    "viper-env": _go("github.com/spf13/viper", _VIPER.format("\tviper.AutomaticEnv()\n")),
    "godotenv": _go("github.com/joho/godotenv", "\tgodotenv.Load()\n"),
    "compose": {"compose.yaml": _SERVICE + "    environment:\n      API_TOKEN: ${API_TOKEN}\n"},
    "compose-env-file": {"compose.yaml": _SERVICE + "    env_file: .env\n"},
    "bash": {"start.sh": "#!/bin/bash\nset -a\n. ./.env\nexec ./server\n"},
    "make": {"Makefile": "include .env\nexport\n\ndev:\n\t./server\n"},
}

APPS = {name: App(PROBES[name], files) for name, files in _FILES.items()}

LAYERED_APPS = {
    **{name: APPS[name] for name in ("next", "vite", "bun", "dotenv-flow", "symfony", "ruby-dotenv")},
    "vite-5": App(PROBES["vite-5"], _FILES["vite"]),
    "dotenv": App(
        DOTENV_LAYERS,
        _node(
            "node index.js",
            "dotenv",
            source='require("dotenv").config({ path: [`.env.${process.env.NODE_ENV}`, ".env.local", ".env"] });\n',
        ),
    ),
    "python-dotenv": App(
        PYTHON_LAYERS,
        _python(
            "python-dotenv",
            "import os\n\nfrom dotenv import load_dotenv\n\nload_dotenv(f\".env.{os.environ['APP_ENV']}\")\n"
            'load_dotenv(".env.local")\nload_dotenv(".env")\n',
        ),
    ),
    "pydantic-settings": APPS["pydantic-settings"],
}
"""The apps that load more files than ``.env``."""
