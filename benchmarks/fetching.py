"""What git waits for when it fetches from a server that wants a login, and nothing is new."""

import shlex
import subprocess
import sys
import time
from collections.abc import Iterator, Mapping
from contextlib import ExitStack
from http.server import BaseHTTPRequestHandler
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Final

from readiness import Ready

from factorywager.addons.bench.launcher import Launcher
from factorywager.addons.bench.measure import Case
from harness.servers.git_server import GitServer

GROUPS = NEAR, FAR = "git fetch, nothing new", "git fetch, nothing new, each answer after 50 ms"

_DELAYS: Final = {NEAR: 0.0, FAR: 0.05}  # seconds
_PLAIN: Final = Path(sys.executable).with_name("git-credential-factorywager")


class _Server(GitServer):
    """One that is so many seconds away."""

    def __init__(self, directory: Path, delay: float) -> None:
        self._delay = delay
        super().__init__(directory)

    def _handler(self) -> type[BaseHTTPRequestHandler]:
        delay = self._delay

        class Handler(super()._handler()):  # type: ignore[misc]
            protocol_version = "HTTP/1.1"  # keeps connections
            disable_nagle_algorithm = True

            def _later(self) -> None:
                time.sleep(delay)
                self._answer()

            do_GET = do_POST = _later  # noqa: N815 - http.server's names

        return Handler


def cases(stack: ExitStack, env: Mapping[str, str], ready: Ready | None) -> Iterator[Case]:
    """git's own file of logins, and our helper with and without the daemon."""
    for key, group in (("near", NEAR), ("far", FAR)):
        directory = Path(stack.enter_context(TemporaryDirectory(prefix="fw-fetch-")))
        server = _Server(directory, _DELAYS[group])
        stack.callback(server.stop)
        logins = directory / "logins"
        logins.write_text(f"http://alice:made-up@{server.host}\n")
        store = f"store --file {shlex.quote(str(logins))}"
        clone = directory / "clone"
        _run(_git(store, "clone", "-q", server.url, clone), "", env)
        plain = shlex.quote(str(_PLAIN))
        login = f"url=http://alice:made-up@{server.host}\n"
        _run(_git(plain, "credential", "approve"), login, env)
        launcher = Launcher(env, str(clone))
        stack.callback(launcher.stop)
        if ready is not None:
            helper = shlex.quote(str(ready.programs / _PLAIN.name))
            yield ready.time(f"library.ready_fetch_{key}", group, "fw, with the daemon", _git(helper, "fetch"), clone)
        yield launcher.time(f"library.fetch_{key}", group, "fw", _git(plain, "fetch"))
        yield launcher.time(f"git_store.fetch_{key}", group, "credential.helper=store", _git(store, "fetch"))


def _git(helper: str, *words: str | Path) -> list[str]:
    """A command that asks this helper only, and nobody at a terminal."""
    variables = ["GIT_CONFIG_NOSYSTEM=1", "GIT_TERMINAL_PROMPT=0"]
    return ["/usr/bin/env", *variables, "git", "-c", f"credential.helper={helper}", *map(str, words)]


def _run(argv: list[str], data: str, env: Mapping[str, str]) -> None:
    subprocess.run(argv, input=data, env=dict(env), text=True, check=True, capture_output=True, timeout=60)  # noqa: S603 - our own argument lists
