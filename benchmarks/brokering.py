"""What a broker costs: requests of a program that does not have its credential, beside varlock's proxy and beside none.

Everything runs where only loopback is there, with a server under a name that leads to it (bwrap).
"""

import json
import os
import shutil
import subprocess
import sys
from collections.abc import Iterator
from contextlib import ExitStack
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Final

from factorywager.addons.bench.measure import SkippedCase
from factorywager.addons.bench.worker import Worker
from harness.servers.web_server import Authority

GROUPS = START, REQUEST, SENT, RECEIVED, MEMORY, INSTALL = (
    "broker: until a program starts",
    "broker: a request on a kept connection",
    "broker: 64 MB sent",
    "broker: 64 MB received",
    "broker: its peak memory, after 64 MB each way",
    "broker: npm install in the sandbox",
)
HOST: Final = "api.example.test"
PORT: Final = 8443
TOKEN: Final = "ghp_" + "MadeUp7Qb2" * 3 + "aZ93kQ"

_BIN: Final = Path(sys.executable).parent
_WORKER: Final = Path(__file__).parent / "workers/broker.py"
_VARLOCK: Final = [
    folder / "node_modules/varlock/bin/cli.js"
    for folder in (Path(__file__).parent, Path(__file__).parents[1] / "tests/harness/peers")
]
_PROJECT: Final = f"""\
[project]
name = "shop"

[secrets.API_TOKEN]
requests = ["{HOST}:{PORT}"]
"""
_SCHEMA: Final = f"""\
# @defaultSensitive=true
# ---
# @sensitive
# @proxy(domain="{HOST}")
# @placeholder=ghp_000000000000000000000000000000000000
API_TOKEN=
"""


def cases(stack: ExitStack) -> Iterator[Worker | SkippedCase]:
    """A worker behind each broker, and one that starts programs."""
    bwrap = shutil.which("bwrap")
    if bwrap is None:
        yield SkippedCase("the broker", "not measured: `apt install bubblewrap`")
        return
    directory = Path(stack.enter_context(TemporaryDirectory(prefix="fw-broker-")))
    env = _prepare(directory)
    apart = [bwrap, "--dev-bind", "/", "/", "--ro-bind", str(directory / "hosts"), "/etc/hosts", "--unshare-net"]
    apart += ["--unshare-pid", "--proc", "/proc", "--die-with-parent", "--chdir", str(directory), "--"]
    worker = [*apart, sys.executable, str(_WORKER)]

    ours = str(_BIN / "factorywager")
    brokers = {
        "none": ("no broker", [], []),
        "library": ("factorywager", [ours, "run"], [ours, "run", "--broker"]),
    }
    node, script = shutil.which("node"), next(filter(Path.exists, _VARLOCK), None)
    if node is None or script is None:
        yield SkippedCase("varlock's proxy", "not installed: install Node and `npm install --prefix benchmarks`")
    else:
        run = ["run", "--no-redact-stdout"]
        brokers["varlock"] = ("varlock", [node, str(script), *run], [node, str(script), "proxy", *run])
    starts = {}
    for key, (who, without, behind) in brokers.items():
        yield Worker([*worker, "ask", key, who, *behind], env)
        if without:
            starts[f"{key}.unbrokered_start"] = (f"{who}, without it", without)
        if key == "library":
            starts[f"{key}.brokered_start"] = (f"{who}, behind its broker", behind)
        elif key == "varlock":  # "disabled to prevent nested proxy execution"
            yield SkippedCase(
                f"{START}: varlock, behind its broker", "refused: another of its proxies is being measured"
            )
    yield Worker([*worker, "start", json.dumps(starts)], env)
    yield Worker([sys.executable, str(_WORKER.with_name("install.py"))], env)


def _prepare(directory: Path) -> dict[str, str]:
    """A project for each program, and the environment of all."""
    authority = Authority(directory, "benchmark")
    directory.joinpath("server.pem").write_text("".join(Path(each).read_text() for each in authority.issue(HOST)))
    directory.joinpath("hosts").write_text(f"127.0.0.1 localhost {HOST}\n")
    directory.joinpath("factorywager.toml").write_text(_PROJECT)
    directory.joinpath(".env.schema").write_text(_SCHEMA)
    directory.joinpath(".env.local").write_text(f"API_TOKEN={TOKEN}\n")
    env = {
        "PATH": f"{_BIN}:{os.environ['PATH']}",
        "PYTHONPATH": os.environ.get("PYTHONPATH", ""),  # of another checkout than the one that is installed
        "HOME": str(directory),
        "LANG": "C.UTF-8",
        "FACTORYWAGER_STORE": "vault",
        "FACTORYWAGER_HOME": str(directory / "vault"),
        "SSL_CERT_FILE": str(authority.file),
        "NODE_EXTRA_CA_CERTS": str(authority.file),
        "VARLOCK_TELEMETRY_DISABLED": "true",
    }
    for words in (["set", "api-token"], ["allow"]):
        subprocess.run(  # noqa: S603 - our own argument list
            [_BIN / "factorywager", *words],
            input=TOKEN,
            env=env,
            cwd=directory,
            text=True,
            check=True,
            capture_output=True,
            timeout=60,
        )
    return env
