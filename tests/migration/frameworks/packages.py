"""Install a row's real packages at their first use, unless the machine has all of them.

Together they take about 3.5 GB, and ``PYTHONPATH=tests python -m migration.frameworks.packages`` installs them.
"""

import functools
import hashlib
import json
import os
import re
import shutil
import sys
from collections.abc import Callable, Iterable, Sequence
from pathlib import Path
from typing import NamedTuple

from harness.loaders import HOME
from harness.node_packages import install_node_packages, install_some_node_packages
from harness.parts import node_home, require
from harness.platforms.windows_python import cache_root, run
from harness.posix import fcntl

from .rows import Row

_NODE = HOME.with_name("frameworks")
_LOCK = Path(__file__).parents[3] / "requirements/frameworks.txt"
# Packages of conda-forge, by their programs.
_RUNNERS = {"task": "go-task=3.51.1", "just": "just=1.48.1", "direnv": "direnv=2.37.1", "mise": "mise=2026.4.3"}
_DENO = {"deno": "deno=2.8.0"}
_CARGO_MANIFEST = '[package]\nname = "probe"\nversion = "1.0.0"\nedition = "2021"\n[dependencies]\ndotenv = "0.15"\n'
_RUST_PROBE = """
fn main() {
    dotenv::dotenv().unwrap();
    let words: Vec<String> = std::env::args().collect();
    std::process::Command::new(&words[1]).args(&words[2..]).status().unwrap();
}
"""

# No tool may report its use or look for an update. The tests also run without a network.
_QUIET = (
    *(f"{name}_TELEMETRY_DISABLED" for name in ("ASTRO", "GATSBY", "NEXT", "NUXT", "STRAPI")),
    *("EXPO_NO_TELEMETRY", "DO_NOT_TRACK", "CHECKPOINT_DISABLE", "NO_UPDATE_NOTIFIER", "MISE_OFFLINE"),
    "DENO_NO_UPDATE_CHECK",
)


class Needs(NamedTuple):
    """The locked packages that a test uses, and its other programs."""

    node: tuple[str, ...] = ()
    python: tuple[str, ...] = ()
    programs: tuple[str, ...] = ()


EVERYTHING = Needs(
    node=tuple(json.loads((_NODE / "package.json").read_text())["dependencies"]),
    python=tuple(re.findall(r"(?m)^([\w-]+)==", _LOCK.read_text())),
    programs=(*_RUNNERS, *_DENO, "probe"),
)


def find_needs(row: Row) -> Needs:
    """Return the packages that a row's files or commands name. A `Probe` runs those of `.ci/prepare`."""
    commands = [command for command in row.commands if isinstance(command, str)]
    if not commands:
        return Needs()
    node = [*row.files.values(), *commands] if "package.json" in row.files else []
    python = [row.files["requirements.txt"], *commands] if "requirements.txt" in row.files else []
    programs = [re.sub(r"^(?:\w+=\S* )*", "", command).split()[0] for command in commands]
    return Needs(
        node=_select_named(EVERYTHING.node, node),
        python=_select_named(EVERYTHING.python, python),
        programs=tuple(name for name in EVERYTHING.programs if name in programs),
    )


def _select_named(names: Iterable[str], texts: Iterable[str]) -> tuple[str, ...]:
    text = "\n".join(texts)
    return tuple(name for name in names if re.search(rf"(?<![\w@.-]){re.escape(name)}(?![\w.-])", text))


@functools.cache
def install_modules(needs: Needs = EVERYTHING) -> Path:
    """Return a node_modules folder with these packages."""
    if needs == EVERYTHING or (_NODE / "node_modules").exists():
        return install_node_packages(_NODE)
    recipe = " ".join([*needs.node, (_NODE / "bun.lock").read_text()])
    install = functools.partial(install_some_node_packages, _NODE, needs.node)
    return _install_once("node", recipe, install) / "node_modules"


@functools.cache
def build_environment(needs: Needs = EVERYTHING) -> dict[str, str]:
    """Return the variables with which the packages are found, and nothing of the machine's."""
    folders = [install_modules(needs) / ".bin", node_home() / "bin"]
    folders += _install_programs("runners", _RUNNERS, needs)
    folders += _install_programs("deno", _DENO, needs)
    folders += _install_python(needs)
    if "probe" in needs.programs:
        folders.append(_install_once("rust", _CARGO_MANIFEST + _RUST_PROBE, _build_rust_probe) / "target/debug")
    return {
        "PATH": os.pathsep.join(map(str, [*folders, os.environ["PATH"]])),
        "LANG": "C.UTF-8",
        **dict.fromkeys(_QUIET, "1"),
    }


def _install_programs(name: str, packages: dict[str, str], needs: Needs) -> list[Path]:
    whole = _locate(name, " ".join(packages.values()))
    if (whole / "finished").exists():
        return [whole / "bin"]
    wanted = [package for program, package in packages.items() if program in needs.programs]
    if not wanted:
        return []
    return [_install_once(name, " ".join(wanted), functools.partial(_run_micromamba, wanted)) / "bin"]


def _install_python(needs: Needs) -> list[Path]:
    lock = _LOCK.read_text()
    if needs != EVERYTHING and not (_locate("python", lock) / "finished").exists():
        lock = select_requirements(lock, needs.python)
    return [_install_once("python", lock, functools.partial(_run_pip, lock)) / "bin"] if lock else []


def select_requirements(lock: str, names: Iterable[str]) -> str:
    """Return the entries of a lock for these packages, and for those that its ``# via`` comments say they need."""
    entries = {entry[1]: entry[0] for entry in re.finditer(r"(?m)^([\w-]+)==.*\n(?: .*\n)*", lock)}
    users = {name: re.findall(r"(?m)#(?: via| +) ([\w-]+)$", entry) for name, entry in entries.items()}
    selected = set(names)
    while needed := {name for name in entries.keys() - selected if not selected.isdisjoint(users[name])}:
        selected |= needed
    return "".join(entry for name, entry in entries.items() if name in selected)


def _locate(name: str, recipe: str) -> Path:
    return cache_root() / f"frameworks-{name}-{hashlib.sha256(recipe.encode()).hexdigest()[:16]}"


def _install_once(name: str, recipe: str, install: Callable[[Path], None]) -> Path:
    folder = _locate(name, recipe)
    folder.parent.mkdir(parents=True, exist_ok=True)
    with folder.with_suffix(".lock").open("w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not (folder / "finished").exists():
            shutil.rmtree(folder, ignore_errors=True)
            install(folder)
            (folder / "finished").touch()
    return folder


def _run_micromamba(packages: Sequence[str], folder: Path) -> None:
    run(
        [
            *require("micromamba"),
            "create",
            "-qy",
            "-p",
            str(folder),
            "--override-channels",
            "-c",
            "conda-forge",
            *packages,
        ]
    )


def _run_pip(lock: str, folder: Path) -> None:
    run([sys.executable, "-m", "venv", str(folder)])
    requirements = folder / "requirements.txt"
    requirements.write_text(lock)
    run([str(folder / "bin/python"), "-m", "pip", "install", "-q", "--require-hashes", "-r", str(requirements)])


def _build_rust_probe(folder: Path) -> None:
    """Build a program that loads .env with Debian's source of the crate, and starts its arguments."""
    (folder / "src").mkdir(parents=True)
    (folder / "Cargo.toml").write_text(_CARGO_MANIFEST)
    (folder / "src/main.rs").write_text(_RUST_PROBE)
    sources = ['source.crates-io.replace-with="debian"', 'source.debian.directory="/usr/share/cargo/registry"']
    options = [f"--config={source}" for source in sources] + [f"--manifest-path={folder / 'Cargo.toml'}"]
    cargo, rustc = require("/usr/bin/cargo", "/usr/bin/rustc")
    run([cargo, "build", "--quiet", "--offline", f'--config=build.rustc="{rustc}"', *options])


if __name__ == "__main__":
    build_environment()
