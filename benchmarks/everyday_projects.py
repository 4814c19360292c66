"""The projects of `everyday.py`: a bare one, a team's, and a large one with another language and layout."""

import json
import shutil
import subprocess
from collections.abc import Callable, Mapping
from pathlib import Path
from typing import Final

from harness.team_project import make_value

type Runner = Callable[[str], object]  # runs the words of a line in the project

_SOURCE: Final = "export function handle{0}(request) {{\n  return fetch(process.env.API_URL, request);\n}}\n"
_MODULE: Final = "import os\n\n\ndef handle_{0}(request):\n    return os.environ['SECRET_{1}'], request\n"


def create_bare(root: Path, fw: Runner) -> None:
    """An imported ``.env`` with 50 secrets, and nothing else."""
    _write(root, {".env": _format_secrets(50, "bare")})
    fw("import --yes")


def create_team(root: Path, fw: Runner) -> None:
    """A Node app with 50 secrets, 300 source files, ``.env.test``, a profile and a team file."""
    package = {"name": "shop", "scripts": {"dev": "node src/app.js", "test": "jest"}, "dependencies": {"dotenv": "18"}}
    files = {
        ".env": _format_secrets(50, "team") + "PORT=3000\nAPI_URL=http://localhost:4000\n",
        ".env.test": "SECRET_0=only-for-tests\nPORT=3001\n",
        ".env.production": _format_secrets(50, "live"),
        "package.json": json.dumps(package),
        "src/app.js": "require('dotenv').config();\n",
    }
    files |= {f"src/part{number // 20}/file{number}.js": _SOURCE.format(number) * 20 for number in range(300)}
    _share(root, files, fw)


def create_large(root: Path, fw: Runner) -> None:
    """A Python service with 200 secrets, 2,000 source files, Compose, a profile and a team file."""
    settings = "".join(f"SETTING_{number}=value-{number}\n" for number in range(60))
    files = {
        ".env": _format_secrets(200, "large") + settings,
        ".env.production": _format_secrets(200, "large live"),
        "compose.yaml": "services:\n  db:\n    image: postgres\n",
        "requirements.txt": "python-dotenv\n",
        "app.py": "from dotenv import load_dotenv\nload_dotenv()\n",
        "tests/conftest.py": "import os\nos.environ.setdefault('SECRET_0', 'only-for-tests')\n",
    }
    modules = {
        f"app/part{number // 25}/module{number}.py": _MODULE.format(number, number % 200) for number in range(2000)
    }
    _share(root, files | {name: text * 10 for name, text in modules.items()}, fw)


def _share(root: Path, files: Mapping[str, str], fw: Runner) -> None:
    _write(root, {".gitignore": ".env\n.env.production\n", **files})
    for line in ("import --yes .env .env.production", "team init ada", "allow", "team push --yes"):
        fw(line)
    fw("allow --profile production")
    fw("team push --yes --profile production")
    git = [shutil.which("git") or "git", "-C", str(root), "-c", "user.name=ada", "-c", "user.email=ada@example.invalid"]
    for arguments in (["add", "."], ["commit", "-qm", "Start"], ["branch", "-M", "main"]):
        subprocess.run([*git, *arguments], check=True)  # noqa: S603 - our own words


def _format_secrets(count: int, label: str) -> str:
    return "".join(f"SECRET_{number}={make_value(f'{label} {number}')}\n" for number in range(count))


def _write(root: Path, files: Mapping[str, str]) -> None:
    for name, text in files.items():
        (root / name).parent.mkdir(parents=True, exist_ok=True)
        (root / name).write_text(text)
