"""The files of start hooks, for tests that start neither Node nor Python."""

import sys
from pathlib import Path

from factorywager.project.start_hooks.node_hook import format_settings_line
from factorywager.project.start_hooks.python_hooks import MODULE, PythonHook, write_record
from factorywager.project.start_hooks.switches import locate_node_hook


def plant_node_hook(program: str = sys.executable) -> None:
    script = Path(locate_node_hook())
    script.parent.mkdir(0o700, parents=True, exist_ok=True)
    script.write_text(format_settings_line({"program": program}))


def plant_environment(environment: Path) -> Path:
    """Create what looks like a virtual environment, and return its site-packages."""
    site_packages = environment / ("Lib" if sys.platform == "win32" else "lib/python3") / "site-packages"
    site_packages.mkdir(parents=True)
    (environment / "pyvenv.cfg").touch()
    return site_packages


def plant_python_hook(environment: Path, *checkouts: Path, program: str = sys.executable) -> PythonHook:
    site_packages = plant_environment(environment)
    for extension in ("py", "pth"):
        (site_packages / f"{MODULE}.{extension}").touch()
    hook = PythonHook(str(environment), str(site_packages), program, tuple(map(str, checkouts)))
    write_record(hook)
    return hook
