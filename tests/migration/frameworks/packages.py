"""Install the real packages at their first use. Together, they take about 3.5 GB."""

from __future__ import annotations

import functools
import hashlib
import os
import shutil
import sys
from collections.abc import Callable, Sequence
from pathlib import Path

from harness.deployment.node_clis import install_node_packages
from harness.loaders import HOME
from harness.parts import node_home, require
from harness.platforms.windows_python import cache_root, run
from harness.posix import fcntl

_LOCK = Path(__file__).parents[3] / "requirements/frameworks.txt"
_RUNNERS = ("go-task=3.51.1", "just=1.48.1", "direnv=2.37.1", "mise=2026.4.3")
_DENO = "deno=2.8.0"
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


@functools.cache
def install_modules() -> Path:
    """Return the node_modules folder with every Node framework."""
    return install_node_packages(HOME.with_name("frameworks"))


@functools.cache
def build_environment() -> dict[str, str]:
    """Return the variables with which the packages are found, and nothing of the machine's."""
    python = _install_once("python", _LOCK.read_text(), _install_python_packages)
    rust = _install_once("rust", _CARGO_MANIFEST + _RUST_PROBE, _build_rust_probe)
    runners = _install_once("runners", " ".join(_RUNNERS), functools.partial(_install_programs, _RUNNERS))
    deno = _install_once("deno", _DENO, functools.partial(_install_programs, [_DENO]))
    folders = [install_modules() / ".bin", node_home() / "bin", runners / "bin", deno / "bin", python / "bin"]
    return {
        "PATH": os.pathsep.join(map(str, [*folders, rust / "target/debug", os.environ["PATH"]])),
        "LANG": "C.UTF-8",
        **dict.fromkeys(_QUIET, "1"),
    }


def _install_once(name: str, recipe: str, install: Callable[[Path], None]) -> Path:
    folder = cache_root() / f"frameworks-{name}-{hashlib.sha256(recipe.encode()).hexdigest()[:16]}"
    folder.parent.mkdir(parents=True, exist_ok=True)
    with folder.with_suffix(".lock").open("w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not (folder / "finished").exists():
            shutil.rmtree(folder, ignore_errors=True)
            install(folder)
            (folder / "finished").touch()
    return folder


def _install_programs(packages: Sequence[str], folder: Path) -> None:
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


def _install_python_packages(folder: Path) -> None:
    run([sys.executable, "-m", "venv", str(folder)])
    run([str(folder / "bin/python"), "-m", "pip", "install", "-q", "--require-hashes", "-r", str(_LOCK)])


def _build_rust_probe(folder: Path) -> None:
    """Build a program that loads .env with Debian's source of the crate, and starts its arguments."""
    (folder / "src").mkdir(parents=True)
    (folder / "Cargo.toml").write_text(_CARGO_MANIFEST)
    (folder / "src/main.rs").write_text(_RUST_PROBE)
    sources = ['source.crates-io.replace-with="debian"', 'source.debian.directory="/usr/share/cargo/registry"']
    options = [f"--config={source}" for source in sources] + [f"--manifest-path={folder / 'Cargo.toml'}"]
    cargo, rustc = require("/usr/bin/cargo", "/usr/bin/rustc")
    run([cargo, "build", "--quiet", "--offline", f'--config=build.rustc="{rustc}"', *options])
