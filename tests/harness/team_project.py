"""`create_team_project`: a well-used project of any size, for the tests and benchmarks of how commands scale."""

import zlib
from collections.abc import Callable
from pathlib import Path

PROTECTED = "LIVE_TOKEN"  # only in the profile `production`, so that a plain `fw run` has nothing to unlock

_APP = "from dotenv import load_dotenv\nimport os\nload_dotenv()\n"


def create_team_project(root: Path, size: int, fw: Callable[[str], object]) -> None:
    """Import a monorepo and share it through a team file, with a profile, a protected secret and the audit log on.

    Args:
        root: an empty git repository.
        size: the number of secrets at the root. The app and the profile each have a tenth as many of their own.
        fw: runs the words of a line in ``root``, as a user who has a key for protected secrets.
    """
    shared = [f"SECRET_{number}" for number in range(size)]
    own = [f"WEB_SECRET_{number}" for number in range(size // 10)]
    texts = {
        ".gitignore": ".env*\n",
        ".env": _format_lines(shared, "shop") + "PORT=3000\n",
        ".env.production": _format_lines([*shared[: size // 10], PROTECTED], "live"),
        "requirements.txt": "python-dotenv\n",
        "app.py": _APP + _format_reads(shared),
        "apps/web/.env": _format_lines(own, "web"),
        "apps/web/requirements.txt": "python-dotenv\n",
        "apps/web/app.py": _APP + _format_reads(own),
    }
    for name, text in texts.items():
        (root / name).parent.mkdir(parents=True, exist_ok=True)
        (root / name).write_text(text)
    fw("import .env .env.production apps/web/.env")
    fw(f"protect {PROTECTED} --profile production")
    fw("team init ada")
    fw("allow")
    fw(" ".join(["team push --yes", *own]))
    fw("team push --yes")
    fw("audit on")


def make_value(label: str) -> str:
    """Return an example value that occurs nowhere else."""
    return f"Zq{zlib.crc32(label.encode()):08x}Kp2Vw9x7Lm"


def _format_lines(names: list[str], label: str) -> str:
    return "".join(f"{name}={make_value(f'{label} {name}')}\n" for name in names)


def _format_reads(names: list[str]) -> str:
    return "".join(f'{name} = os.getenv("{name}")\n' for name in names)
