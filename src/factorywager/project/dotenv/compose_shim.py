"""Stand in for `docker` in the ``PATH`` of a script, so that a Compose command there gets `compose_override` too."""

import json
import os
import re
import shlex
import shutil
import signal
import sys
from collections.abc import Sequence
from itertools import filterfalse
from typing import Final, NoReturn

from factorywager.errors import FactoryWagerError, join_hint
from factorywager.model.digests import blake2b
from factorywager.model.home import cache_directory
from factorywager.system.files.private import make_private_directory
from factorywager.system.files.writing import write_atomically
lazy from factorywager.formats.compose import is_default_file
lazy from factorywager.project.survey.files import read_text

from .preload import COMPOSE_SHIMS_VARIABLE, COMPOSE_VARIABLE
lazy from .compose_override import ContainerValues, UncertainError, add_override

_PROGRAMS: Final = ("docker", "docker-compose", "podman", "podman-compose")
_PACKAGES: Final = os.path.abspath(os.path.join(__file__, *[os.pardir] * 4))
_CODE: Final = f"import sys; sys.path.append(sys.argv.pop(1)); from {__name__} import run_shim; run_shim()"
_NOT_FOUND: Final = 127


def write_shims(path: str) -> str | None:
    """Return a folder with a shim for each of the programs that this ``PATH`` has; ``None`` if none can run."""
    cache = cache_directory()
    if os.name == "nt" or cache is None or os.pathsep in cache:
        return None
    # A script may look for `docker-compose` before it tries `docker compose`.
    programs = [name for name in _PROGRAMS if shutil.which(name, path=path)]
    script = f'#!/bin/sh\nexec {shlex.join([sys.executable, "-I", "-c", _CODE, _PACKAGES])} "$0" "$@"\n'
    contents = os.fsencode(script)
    folder = os.path.join(cache, "compose", blake2b(contents + " ".join(programs).encode(), digest_size=8).hexdigest())

    shims = [os.path.join(folder, name) for name in programs]
    try:
        make_private_directory(folder)
        for shim in shims:
            if not os.path.exists(shim):
                write_atomically(shim, contents, 0o700)
    except FactoryWagerError:
        return None
    return folder if all(os.access(shim, os.X_OK) for shim in shims) else None


def _warn_of_unlisted(argv: Sequence[str], names: Sequence[str]) -> None:
    """Name the variables that no additional file of a command lists, if its services are not known."""
    paths = filterfalse(is_default_file, (word.rpartition("=")[2] for word in argv))
    words = re.findall(r"(?<![${\w])\w+", "\n".join(map(read_text, paths)))
    if unlisted := [name for name in names if name not in words]:
        sys.stderr.write(
            f"warning: a container may take {', '.join(unlisted)} from .env, not from the profile; `fw` cannot read "
            "these Compose files, so list each one, without a value, under `environment` in a file that `-f` adds\n"
        )


def run_shim() -> NoReturn:
    """Become the real program. A Compose command gets the file that passes the profile's values on."""
    if sys.platform == "win32":  # the shim is a shell script
        raise NotImplementedError
    folder, program = os.path.split(sys.argv[1])
    argv = [program, *sys.argv[2:]]
    # The program's own children, such as the Compose that Podman starts, have got the file already.
    own_folders = (folder, os.environ.pop(COMPOSE_SHIMS_VARIABLE, folder))
    os.environ["PATH"] = os.pathsep.join(entry for entry in os.get_exec_path() if entry not in own_folders)

    wanted = [ContainerValues(*fields) for fields in json.loads(os.environ.pop(COMPOSE_VARIABLE, "[]"))]
    try:
        argv = add_override(argv, argv, wanted, os.environ)
    except UncertainError:
        _warn_of_unlisted(argv, [name for values in wanted for name in values.carriers])
    except FactoryWagerError as error:
        sys.stderr.write(f"error: {join_hint(error)}\n")
        sys.exit(error.exit_status)

    for number in (signal.SIGPIPE, signal.SIGXFSZ):  # Python ignores them, and the program would too
        signal.signal(number, signal.SIG_DFL)
    try:
        os.execvp(program, argv)  # noqa: S606 - the program that the script has named
    except OSError as error:
        sys.stderr.write(f"error: cannot start {program}: {error.strerror}\n")
        sys.exit(_NOT_FOUND)
