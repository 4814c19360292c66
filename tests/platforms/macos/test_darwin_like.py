"""The Darwin-like setting itself: what it lacks, and that the program runs in it. The Keychain is a mock."""

from pathlib import Path

import pytest

from harness.platforms.darwin_like import DarwinLike

pytestmark = pytest.mark.long

_PROBE = """
import asyncio, ctypes, os, pty, shutil, subprocess, sys
assert not any(map(os.path.exists, ["/proc", "/sys", "/run", "/dev/shm"]))
assert not hasattr(os, "memfd_create") and not hasattr(ctypes.CDLL(None), "prctl")
assert not shutil.which("journalctl")
pty.openpty()
asyncio.run(asyncio.sleep(0))
subprocess.run([sys.executable, "-I", "-c", "import sys; print(sys.platform)"], env={})
"""


def test_child_processes_are_darwin_like_too(darwin_like: DarwinLike, tmp_path: Path) -> None:
    done = darwin_like.run(["python", "-c", _PROBE], {}, tmp_path)
    assert (done.stdout, done.stderr) == ("darwin\n", "")


def test_the_keychain_is_the_default_store_in_a_shell(darwin_like: DarwinLike, tmp_path: Path) -> None:
    shell = darwin_like.open_shell({"HOME": str(tmp_path), "LANG": "C.UTF-8"}, tmp_path)
    assert shell.type("printf made-up-value | fw set token").status == 0
    assert shell.type("factorywager --store keychain get token") == ("made-up-value\n", 0)
    shell.close()
    assert list((tmp_path / "Library" / "Keychains").iterdir())
