"""Compares `scan --unknown` with Kingfisher and detect-secrets: ``python benchmarks/detecting.py [TREE]``.

    pip install --group peers

Made-up credentials are planted in all places that `tests/harness/planted` knows, each in a file of its own, beside
lines that only look like them.  A TREE without credentials is searched too; the default is this Python's standard
library without its tests, which contain real keys.  Each line of a file counts once.  The table is the one of
benchmarks/README.md.
"""

# ruff: noqa: T201, S311, S603 - a program for the terminal, with made-up credentials and argument lists of its own

import json
import os
import random
import shutil
import subprocess
import sys
import sysconfig
import tempfile
import time
from collections import Counter
from collections.abc import Callable
from pathlib import Path

sys.path.insert(0, str(Path(__file__).parents[1] / "tests"))

from harness.planted import credentials, logins, places
from harness.planted.harmless import harmless

SEED = 20_261_221
EACH = 4  # plants in a place
PATIENCE = 1200.0  # seconds for any program
GROUPS = ("with a name", "with a shape only", "in a login")
HARMLESS = "harmless.txt"

Place = tuple[str, int]  # a file below the tree, and its line


def main() -> None:
    noise_from = Path(sys.argv[1] if len(sys.argv) > 1 else sysconfig.get_path("stdlib"))
    with tempfile.TemporaryDirectory(prefix="fw-detecting-") as directory:
        planted, noise, home = (Path(directory, name) for name in ("planted", "noise", "home"))
        planted.mkdir(), home.mkdir()
        plants = plant(planted)
        left_out = shutil.ignore_patterns("test", "tests", "site-packages", "__pycache__", "*.so", "*.pyc", "*.a")
        shutil.copytree(noise_from, noise, symlinks=True, ignore=left_out)
        size = sum(file.stat().st_size for file in noise.rglob("*") if file.is_file())
        sizes = Counter(plants.values())
        print(f"{', '.join(f'{sizes[group]} {group}' for group in GROUPS)}; {noise_from.name}: {size / 1e6:.1f} MB\n")
        print(f"| who | {' | '.join(GROUPS)} | wrong lines beside them | wrong lines in the tree | seconds |")
        print("| --- " * (len(GROUPS) + 4) + "|")
        for name, search in SEARCHES.items():
            if shutil.which(name, path=_path()) is None:
                print(f"left out: {name} (not installed)", file=sys.stderr)
                continue
            began = time.perf_counter()
            found, wrong = search(planted, home), search(noise, home)
            seconds = time.perf_counter() - began
            files = {file for file, _ in found}
            right = Counter(group for file, group in plants.items() if file in files)
            shares = " | ".join(f"{right[group] / sizes[group]:.1%}" for group in GROUPS)
            print(
                f"| {name} | {shares} | {sum(file == HARMLESS for file, _ in found)} | {len(wrong)} | {seconds:.1f} |"
            )
            if os.environ.get("DETECTING_SHOW"):
                print(*(f"  missed {file}" for file in sorted(plants.keys() - files)), sep="\n", file=sys.stderr)
                print(*(f"  wrong {file}:{line}" for file, line in sorted(wrong)), sep="\n", file=sys.stderr)


def plant(tree: Path) -> dict[str, str]:
    """Write the files, and return the group of each credential by its file."""
    chance = random.Random(SEED)
    shaped = credentials.shaped(chance)
    passwords = [one for _ in range(30) for one in credentials.passwords(chance)]
    named = [*shaped, *(one for _ in range(3) for one in credentials.bare(chance)), *passwords[:60]]
    plants: dict[str, str] = {}
    for group, templates, values in zip(
        GROUPS, (places.NAMED, places.ALONE, logins.LOGINS), (named, shaped, passwords), strict=True
    ):
        for at, (place, template) in enumerate(templates.items()):
            for number, one in enumerate(chance.sample(values, EACH)):
                file = f"{group}/{at}-{number}.txt".replace(" ", "-")
                text = places.written(template, one, user=chance.choice(logins.USERS), host=chance.choice(logins.HOSTS))
                (tree / file).parent.mkdir(exist_ok=True)
                (tree / file).write_text(f"{place}\n{text}\n")
                plants[file] = group
    (tree / HARMLESS).write_text("\n".join(harmless(chance)))
    return plants


# --- the searchers ----------------------------------------------------------------------------------


def _ours(tree: Path, home: Path) -> set[Place]:
    env = {"FACTORYWAGER_HOME": str(home / "vault"), "FACTORYWAGER_STORE": "vault"}
    argv = ["factorywager", "scan", "--unknown", "--places", "none", "--json", "--quiet", "."]
    return {_place(tree, row["path"], row["line"]) for row in json.loads(_run(tree, argv, env, 20))["found"]}


def _kingfisher(tree: Path, home: Path) -> set[Place]:
    argv = ["kingfisher", "scan", "--no-validate", "--no-dedup", "--format", "json", "--no-update-check", "--quiet"]
    text = _run(tree, [*argv, "."], {"HOME": str(home)}, 200)
    rows = json.loads(text)["findings"]
    return {_place(tree, row["finding"]["path"], row["finding"]["line"]) for row in rows}


def _detect_secrets(tree: Path, home: Path) -> set[Place]:
    text = _run(tree, ["detect-secrets", "scan", "--all-files", "--no-verify", "."], {"HOME": str(home)}, 0)
    files = json.loads(text)["results"]
    return {_place(tree, file, row["line_number"]) for file, rows in files.items() for row in rows}


SEARCHES: dict[str, Callable[[Path, Path], set[Place]]] = {
    "factorywager": _ours,
    "kingfisher": _kingfisher,
    "detect-secrets": _detect_secrets,
}


def _place(tree: Path, file: str, line: int) -> Place:
    return os.path.relpath(tree / file, tree), line


def _path() -> str:
    return os.pathsep.join([sysconfig.get_path("scripts"), os.environ.get("PATH", "")])


def _run(tree: Path, argv: list[str], env: dict[str, str], found_status: int) -> str:
    done = subprocess.run(
        argv,
        cwd=tree,
        env={**os.environ, "PATH": _path(), **env},
        capture_output=True,
        text=True,
        timeout=PATIENCE,
        check=False,
    )
    if done.returncode not in (0, found_status):
        raise SystemExit(f"{argv[0]} failed: {done.returncode}\n{done.stderr[-2000:]}")
    return done.stdout


if __name__ == "__main__":
    main()
