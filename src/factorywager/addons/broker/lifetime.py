"""`wait_for_command`: the broker runs until its command and all of that command's descendants have ended.

They inherit one end of a pipe, which closes when the last of them ends. Node, Python and many daemons close inherited
descriptors, though, so the broker then looks for the processes themselves.
"""

import asyncio
import os
from typing import Final

from factorywager.system.descendants import find_descendant
from factorywager.system.libc import open_pidfd

_POLL_INTERVAL: Final = 1.0  # seconds, on systems without pidfd_open(2)


async def wait_for_command(pipe: int, mark: int, password: str) -> None:
    """Wait until nobody holds the pipe's other end, and no process has the mark or the proxy's password."""
    await _wait_readable(pipe)
    while (pid := await asyncio.to_thread(find_descendant, mark, password)) is not None:
        await _wait_for_exit(pid)


async def _wait_for_exit(pid: int) -> None:
    """Wait until a process has ended; without pidfd_open(2), only for a while."""
    descriptor = open_pidfd(pid)
    if descriptor is None:
        await asyncio.sleep(_POLL_INTERVAL)
        return

    try:
        await _wait_readable(descriptor)
    finally:
        os.close(descriptor)


async def _wait_readable(descriptor: int) -> None:
    loop, readable = asyncio.get_running_loop(), asyncio.Event()
    loop.add_reader(descriptor, readable.set)
    try:
        await readable.wait()
    finally:
        loop.remove_reader(descriptor)
