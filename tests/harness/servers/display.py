"""`XDisplay` and `Sway`: a desktop of a test's own, without a screen: an X server, or a Wayland compositor."""

import os
import shutil
import subprocess
import tempfile
from collections.abc import Sequence
from contextlib import suppress
from pathlib import Path

from ..parts import require
from ..process import WAIT_TIMEOUT, Process, eventually

_NOBODY = 65_534


class XDisplay:
    """An X server; its clipboard is read with xclip."""

    def __init__(self) -> None:
        server, self._xclip = require("Xvfb", "xclip")
        self._server = Process(
            [server, "-displayfd", "1", "-screen", "0", "64x64x8", "-nolisten", "tcp"], env={"PATH": os.environ["PATH"]}
        )
        self.variables = {"DISPLAY": f":{self._server.wait_for_line('')}"}

    def paste(self) -> bytes:
        """The clipboard's text.

        The X protocol tells nobody that the owner has ended after it was asked: xclip waits for ever then, and is
        started again.
        """
        argv = [self._xclip, "-selection", "clipboard", "-o"]
        with suppress(subprocess.TimeoutExpired):
            return _output(argv, self.variables, 5.0)
        return _output(argv, self.variables)

    def copy(self, text: str) -> None:
        """As another program would."""
        _give([self._xclip, "-selection", "clipboard"], text, self.variables)

    def stop(self) -> None:
        self._server.stop()


class Sway:
    """A Wayland compositor that gives programs without a window the clipboard; it is read with wl-paste."""

    def __init__(self) -> None:
        sway, self._paste, self._copy = require("sway", "wl-paste", "wl-copy")
        # Not pytest's tmp_path: a socket's path may have 107 bytes, and root's folders are closed to nobody.
        self._directory = Path(tempfile.mkdtemp(prefix="fw-sway-"))
        argv = [sway, "--config", os.devnull]
        if os.geteuid() == 0:  # sway refuses to run as root
            (setpriv,) = require("setpriv")
            argv = [setpriv, f"--reuid={_NOBODY}", f"--regid={_NOBODY}", "--clear-groups", *argv]
            os.chown(self._directory, _NOBODY, _NOBODY)
        runtime = {"XDG_RUNTIME_DIR": str(self._directory)}
        headless = {"WLR_BACKENDS": "headless", "WLR_RENDERER": "pixman", "WLR_LIBINPUT_NO_DEVICES": "1"}
        env = {"PATH": os.environ["PATH"], "HOME": str(self._directory), **runtime, **headless}
        self._compositor = Process(argv, env=env)
        self.variables = {**runtime, "WAYLAND_DISPLAY": eventually(self._socket, "sway listens")}

    def paste(self, *options: str) -> bytes:
        return _output([self._paste, "--no-newline", *options], self.variables)

    def copy(self, text: str) -> None:
        """As another program would."""
        _give([self._copy], text, self.variables)

    def stop(self) -> None:
        self._compositor.stop()
        shutil.rmtree(self._directory)

    def _socket(self) -> str | None:
        assert self._compositor.running, self._compositor.errors
        return next((path.name for path in self._directory.glob("wayland-?") if path.is_socket()), None)


def _output(argv: Sequence[str], variables: dict[str, str], patience: float = WAIT_TIMEOUT) -> bytes:
    """What a program prints; nothing if it fails, as it does where the clipboard is empty."""
    done = subprocess.run(argv, env={**os.environ, **variables}, capture_output=True, timeout=patience, check=False)
    return done.stdout if done.returncode == 0 else b""


def _give(argv: Sequence[str], text: str, variables: dict[str, str]) -> None:
    null = subprocess.DEVNULL  # a process stays behind, which would hold a pipe open
    env = {**os.environ, **variables}
    subprocess.run(argv, input=text.encode(), env=env, stdout=null, stderr=null, timeout=WAIT_TIMEOUT, check=True)
