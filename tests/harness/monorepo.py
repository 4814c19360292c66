"""`create_monorepo`: a repository with any number of apps, for the tests and benchmarks of how commands scale."""

from __future__ import annotations

import os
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
    for name, text in texts.items():
        (root / name).parent.mkdir(parents=True, exist_ok=True)
        (root / name).write_text(text)
    for line in ("init", "add .", "commit -m apps"):
        git(root, line, env={"PATH": os.environ["PATH"]})
