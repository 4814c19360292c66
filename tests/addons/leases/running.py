"""Commands whose leases are asked for, revoked or replaced while they run."""

import sys
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from pathlib import Path
from typing import Any

from factorywager.flow import Flow
from factorywager.system.http import HttpRequest
from harness.brokered import API, BrokerProject, Services
from harness.command_line import CommandLine
from harness.parts import require
from harness.process import Process, eventually


@contextmanager
def running(command: CommandLine, script: str) -> Iterator[Process]:
    """A command of `run` that does what the script says, and then waits until it is over."""
    argv = ["env", "-C", str(command.directory), sys.executable, "-m", "factorywager", "run", "--"]
    process = Process([*argv, "sh", "-c", f"{script}; read line"], env=command.env, stdin=b"")
    try:
        yield process
    finally:
        process.close_stdin()
        assert process.wait() == 1  # that of `read` at the end of its input


def first_request(flow: Flow[Any]) -> str:
    """The first request over HTTP, which is not sent: nothing but this process takes part."""
    request = next(flow)
    while not isinstance(request, HttpRequest):
        request = flow.send(request.perform())
    flow.close()
    return repr(request)


def outlives_its_lease(directory: Path, example: str, variable: str, env: Mapping[str, str], second: str) -> None:
    """Let the command ask a server that accepts only the second token, until the broker has it.

    Args:
        example: the page's example, which ends with the declaration of this variable.
        env: leads to the issuer, whose first token is valid for seconds only.
        second: the token of the lease after the first one.
    """
    require("curl")
    services = Services(directory)
    try:
        shop = BrokerProject(directory, services)
        services.value = second
        file = shop.directory / "factorywager.toml"
        file.write_text(f'{file.read_text()}\n{example}requests = ["GET {API}/user"]\n')
        shop.fw("allow")
        asks = f'curl -sSf --retry 60 --retry-delay 1 --retry-all-errors -H "Authorization: Bearer ${variable}"'
        done = shop.behind("sh", "-c", f'echo "${variable}"; {asks} https://{API}/user', env=env)
        placeholder, answer = done.out.decode().split("\n", 1)
        assert answer == '{"login": "ada"}', done.err
        assert placeholder != second
        assert services.seen == [("GET", API, "/user")]
        eventually(shop.is_clean, "no process and no file is left")
    finally:
        services.stop()
