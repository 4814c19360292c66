"""`DarwinLike`: a Python installation and a file system that look like those of a Mac, on Linux.

It is not macOS. Every Python process started from its virtual environment has ``sys.platform == "darwin"`` and lacks
the Linux-only calls (`darwin_startup`). bubblewrap gives it a root without ``/proc``, ``/sys``, ``/run`` and
``/dev/shm``, and without the programs of systemd and of Linux desktops. The Keychain, the clipboard and ``diskutil``
are mocks. A Python that is started with ``-S`` skips `darwin_startup`, and only has the file system.
"""

import os
import shutil
import subprocess
import sys
import sysconfig
import venv
from collections.abc import Mapping, Sequence
from importlib.metadata import distribution
from pathlib import Path

import pytest

from ..parts import require
from ..shell import PROMPT, SIZE, Shell
from ..terminal import Terminal
from .keychain import compile_double
from .macos import write_disk_programs
from .pasteboard import compile_appkit

_HOST = "/.linux"  # where the parts of the host are that the mocks need
_ABSENT_FOLDERS = {"proc", "sys", "run", "dev", "usr"}  # the last two are rebuilt
_ABSENT_PROGRAMS = ("systemd", "systemctl", "journalctl", "loginctl", "dbus-", "secret-tool", "xclip", "xsel", "wl-")
_DEVICES = ("null", "zero", "random", "urandom", "tty", "pts")


class _SandboxedShell(Shell):
    def __init__(self, prefix: Sequence[str], env: Mapping[str, str], directory: Path) -> None:
        self._prefix = prefix
        super().__init__(env, directory)

    def _start_shell(self, env: Mapping[str, str], directory: Path) -> Terminal:
        argv = [*self._prefix, *require("bash"), "--noprofile", "--norc", "--noediting"]
        return Terminal(argv, env={**env, "PS1": rf"{PROMPT}$?\a$ ", "PS2": ""}, directory=directory, size=SIZE)


class DarwinLike:
    """Takes about a second to build, so tests share one (the fixture ``darwin_like``).

    Each ``HOME`` has its own keychain, in ``~/Library/Keychains``.

    Args:
        root: an empty directory.

    Attributes:
        bin: the folder with ``python``, ``fw`` and the other programs of the package.
    """

    def __init__(self, root: Path) -> None:
        (self._bwrap,) = require("bwrap")
        self._root = root
        self.bin = root / "venv" / "bin"
        self._create_venv()
        self._create_frameworks()
        self._create_programs()
        tried = subprocess.run([*self.build_prefix(root), "true"], capture_output=True, text=True, check=False)
        if tried.returncode != 0:
            pytest.skip(f"needs root or user namespaces for bubblewrap: {tried.stderr}")

    def open_shell(self, env: Mapping[str, str], directory: Path) -> Shell:
        """Start bash on a terminal. The Keychain is the store unless ``env`` names another one."""
        return _SandboxedShell(self.build_prefix(directory), self.build_environment(env), directory)

    def run(
        self, argv: Sequence[str], env: Mapping[str, str], directory: Path, stdin: str = ""
    ) -> subprocess.CompletedProcess[str]:
        """Run one command without a terminal."""
        return subprocess.run(
            [*self.build_prefix(directory), *argv],
            env=self.build_environment(env),
            input=stdin,
            capture_output=True,
            text=True,
            timeout=120,
            check=False,
            start_new_session=True,
        )

    def build_environment(self, env: Mapping[str, str]) -> dict[str, str]:
        """``env`` with our programs on its PATH, just before those of the Python that runs the tests."""
        folders = env.get("PATH", os.environ["PATH"]).split(os.pathsep)
        real = str(Path(sys.executable).parent)
        folders.insert(folders.index(real) if real in folders else 0, str(self.bin))
        environment = {**env, "PATH": os.pathsep.join(folders)}
        if node := shutil.which("node", path=environment["PATH"]):
            # conda-forge's Node finds its libraries through $ORIGIN, which the loader otherwise reads from /proc.
            environment["LD_ORIGIN_PATH"] = str(Path(node).resolve().parent)
        return environment

    def build_prefix(self, directory: Path) -> list[str]:
        """The arguments that go before a command to run it in this file system."""
        argv = [self._bwrap, "--die-with-parent", "--chdir", str(directory)]
        for path in Path("/").iterdir():
            if path.is_symlink():
                argv += ["--symlink", os.readlink(path), str(path)]
            elif path.is_dir() and path.name not in _ABSENT_FOLDERS:
                argv += ["--bind", str(path), str(path)]
        for path in Path("/usr").iterdir():
            ours = self._root / "usr" / path.name
            argv += ["--ro-bind", str(ours if ours.exists() else path), str(path)]
        for name in _DEVICES:
            argv += ["--dev-bind", f"/dev/{name}", f"/dev/{name}"]
        argv += ["--dev-bind", "/dev", f"{_HOST}/dev", "--symlink", f"{_HOST}/dev/ptmx", "/dev/ptmx"]
        argv += ["--ro-bind", "/usr", f"{_HOST}/usr", "--bind", "/proc", f"{_HOST}/proc", "--tmpfs", f"{_HOST}/memory"]
        for name, target in {"fd": "fd", "stdin": "fd/0", "stdout": "fd/1", "stderr": "fd/2"}.items():
            argv += ["--symlink", f"{_HOST}/proc/self/{target}", f"/dev/{name}"]
        argv += ["--tmpfs", "/var/log"]  # the host's logs have links and protected files, and differ everywhere
        return [*argv, "--ro-bind", str(self._root / "System"), "/System", "--"]

    def _create_venv(self) -> None:
        """A virtual environment with all packages of the one that runs the tests."""
        venv.create(self.bin.parent, symlinks=True)
        packages = Path(sysconfig.get_path("purelib", "venv", {"base": str(self.bin.parent)}))
        for name in ("macos.py", "darwin_startup.py"):
            shutil.copy(Path(__file__).with_name(name), packages)
        (packages / "darwin.pth").write_text(
            f"import site; site.addsitedir({sysconfig.get_path('purelib')!r})\nimport darwin_startup\n"
        )
        for script in distribution("factorywager").entry_points.select(group="console_scripts"):
            program = self.bin / script.name
            imports = f"import sys\nfrom {script.module} import {script.attr}"
            program.write_text(f"#!{self.bin}/python\n{imports}\nsys.exit({script.attr}())\n")
            program.chmod(0o755)

    def _create_frameworks(self) -> None:
        libraries = self._root / "libraries"
        libraries.mkdir()
        compile_double(libraries)
        compile_appkit(libraries)
        for name in ("CoreFoundation", "Security", "AppKit"):
            framework = self._root / "System" / "Library" / "Frameworks" / f"{name}.framework"
            framework.mkdir(parents=True)
            (framework / name).symlink_to(libraries / f"lib{name}.so")

    def _create_programs(self) -> None:
        """``/usr/bin`` and ``/usr/sbin``: the mocks, and links to the host's programs that a Mac may have too."""
        for name in ("bin", "sbin"):
            folder = self._root / "usr" / name
            folder.mkdir(parents=True)
            write_disk_programs(folder, f"{_HOST}/memory")
            for program in set(os.listdir(f"/usr/{name}")) - set(os.listdir(folder)):
                if not program.startswith(_ABSENT_PROGRAMS):
                    (folder / program).symlink_to(f"{_HOST}/usr/{name}/{program}")
