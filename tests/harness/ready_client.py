"""The client of `factorywager.cli.daemon`, with the plain program beside it, as an installation from source
has them.
"""

import os
import socket
import struct
import subprocess
import sys
from pathlib import Path

import factorywager.cli.daemon

from .parts import require

SOURCE = Path(factorywager.cli.daemon.__file__).with_name("client.c")
NAMES = ("fw", "git-credential-factorywager", "docker-credential-factorywager")

_PLAIN = """#!{python}
import os, sys
if not sys.argv[1].startswith(("serve", "--write-error=")) and "PLAIN_CALLS" in os.environ:
    with open(os.environ["PLAIN_CALLS"], "a", errors="surrogateescape") as calls:
        print(*sys.argv[3 if sys.argv[1].startswith("--waited=") else 2 :], file=calls)
if "SHOW_WAIT" in os.environ:
    sys.exit(sys.argv[1])
from factorywager.cli.daemon.plain import main
main()
"""


def install(directory: Path) -> None:
    """Put the client into a directory, under its names.

    The plain program adds a line for each command that it runs to the file that the variable ``PLAIN_CALLS`` names.
    With ``SHOW_WAIT``, it only prints its first argument, in which the client says how long it has waited.
    """
    (compiler,) = require("cc")
    client, *links = (directory / name for name in NAMES)
    subprocess.run([compiler, "-O2", "-Wall", "-Wextra", "-Werror", "-o", client, SOURCE], check=True)
    for link in links:
        os.link(client, link)
    plain = directory / "factorywager-plain"
    plain.write_text(_PLAIN.format(python=sys.executable))
    plain.chmod(0o755)


def plain_calls(file: Path) -> list[str]:
    """The words of each call of the plain program, from the file of ``PLAIN_CALLS``."""
    return file.read_text(errors="surrogateescape").splitlines() if file.exists() else []


def servers(runtime: Path) -> list[int]:
    """The numbers of the servers that listen in a directory (``XDG_RUNTIME_DIR``)."""
    found = []
    for path in runtime.glob("factorywager/ready-*[!k]"):  # not the lock
        with socket.socket(socket.AF_UNIX) as client:
            if client.connect_ex(str(path)) == 0:
                found.append(struct.unpack("iII", client.getsockopt(socket.SOL_SOCKET, socket.SO_PEERCRED, 12))[0])
    return found
