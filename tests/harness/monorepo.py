"""Repositories with any number of apps or files, for the tests and benchmarks of how commands scale."""

import os
from collections.abc import Mapping
from pathlib import Path

from .runner import git
from .team_project import make_value


def create_monorepo(root: Path, apps: int, files: int = 1) -> None:
    """Commit Next.js apps, each with an example, so many source files, and an ignored `.env` with two secrets."""
    settings = "".join(f"OPTION_{number}={number}\n" for number in range(10))
    texts = {".gitignore": ".env\n", "package.json": '{"workspaces": ["apps/*"]}'}
    for app in range(apps):
        folder = f"apps/app{app}"
        names = ("NEXTAUTH_SECRET", f"APP{app}_TOKEN")
        texts[f"{folder}/package.json"] = '{"scripts": {"dev": "next dev"}, "dependencies": {"next": "15"}}'
        texts[f"{folder}/.env.example"] = settings + "".join(f"{name}=\n" for name in names)
        texts[f"{folder}/.env"] = settings + "".join(f"{name}={make_value(folder + name)}\n" for name in names)
        texts |= {f"{folder}/src/page{number}.ts": "console.log(1);\n" * 40 for number in range(files)}
    _commit_files(root, texts)


def create_workspace(root: Path, apps: int) -> None:
    """Commit a pnpm workspace in which each package's `.env` has three of the secret names of the root's."""
    names = [f"SERVICE{number}_TOKEN" for number in range(10)]
    texts = {
        ".gitignore": ".env\n",
        ".env": "".join(f"{name}={make_value(name)}\n" for name in names),
        "package.json": '{"dependencies": {"dotenv": "17"}}',
        "pnpm-workspace.yaml": "packages: ['packages/*']\n",
    }
    for app in range(apps):
        folder = f"packages/app{app}"
        texts[f"{folder}/package.json"] = f'{{"name": "app{app}", "dependencies": {{"dotenv": "17"}}}}'
        texts[f"{folder}/.env"] = "".join(f"{name}={make_value(folder + name)}\n" for name in names[:3])
    _commit_files(root, texts)


def create_recorded_app(root: Path, recordings: int) -> None:
    """Commit a Ruby app with 30 secrets, and recorded HTTP responses of 34 KB that each name one of them."""
    names = [f"SERVICE{number}_TOKEN" for number in range(30)]
    texts = {
        ".gitignore": ".env\n",
        ".env": "".join(f"{name}={make_value(name)}\n" for name in names),
        "Gemfile": 'gem "dotenv"\n',
    }
    responses = "- response:\n    body: an example of a recorded answer from a server\n" * 500
    for number in range(recordings):
        texts[f"spec/cassettes/{number}.yml"] = f"http_interactions:\n{responses}- token: <{names[number % 30]}>\n"
    _commit_files(root, texts)


def _commit_files(root: Path, texts: Mapping[str, str]) -> None:
    for name, text in texts.items():
        (root / name).parent.mkdir(parents=True, exist_ok=True)
        (root / name).write_text(text)
    for line in ("init", "add .", "commit -m apps"):
        git(root, line, env={"PATH": os.environ["PATH"]})
