"""What `run --mask` costs: a log that passes it, beside `cat`, and beside a relay that only copies on a terminal."""

import shlex
import shutil
import sys
from collections.abc import Iterator, Mapping
from contextlib import ExitStack
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Final

from factorywager.addons.bench.launcher import Launcher
from factorywager.addons.bench.measure import Case
from running import project

GROUPS = PIPE, SHORT, TERMINAL = (
    "500 MB of a log through a pipe",
    "5 MB of a log through a pipe",
    "20 MB of a log on a terminal",
)

_MASKED: Final = "fw run --mask"
_RUN: Final = Path(sys.executable).with_name("fw")
_TERMINAL: Final = Path(__file__).parent / "workers/terminal.py"
# as it is installed without the extra `scan`
_WITHOUT: Final = "import sys; sys.modules['hyperscan'] = None; from factorywager.cli.main import program; program()"
_LINES: Final = "".join(f"2026-12-20 03:{n % 60:02}:07 INFO request {n} served in {n % 97} ms\n" for n in range(20_000))


def cases(stack: ExitStack, env: Mapping[str, str]) -> Iterator[Case]:
    """With fifty values to hide; `cat` copies once more in the place of the mask."""
    directory = Path(stack.enter_context(TemporaryDirectory(prefix="fw-project-")))
    project(directory, 50, env)
    launcher = Launcher(env, str(directory))
    stack.callback(launcher.stop)
    cat = shutil.which("cat") or "/bin/cat"
    bash = shutil.which("bash") or "/bin/bash"
    ours = shlex.join([str(_RUN), "run", "--mask", "--", cat])
    without = shlex.join([sys.executable, "-c", _WITHOUT, "run", "--mask", "--", cat])
    relay = shlex.join([sys.executable, "-S", str(_TERMINAL)])
    for name, group, size, programs in (
        ("pipe", PIPE, 500_000_000, {"pipe.copied": f"{cat} pipe | {cat}", "library.pipe_masked": f"{ours} pipe"}),
        ("short", SHORT, 5_000_000, {"library.short_masked": f"{ours} short", "library.slowly": f"{without} short"}),
        (
            "terminal",
            TERMINAL,
            20_000_000,
            {
                "terminal.copied": f"{relay} {relay} {cat} terminal",
                "library.terminal_masked": f"{relay} {ours} terminal",
            },
        ),
    ):
        directory.joinpath(name).write_text(_LINES * (size // len(_LINES)))
        for key, line in programs.items():
            who = "copied only" if key.endswith("copied") else _MASKED
            if key == "library.slowly":
                who += ", without the extra scan"
            yield launcher.time(key, group, who, [bash, "-o", "pipefail", "-c", f"{line} | {cat}"])
