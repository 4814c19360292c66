"""A worker for `brokering`: `npm install` of one package from a private mock registry, with and without the sandbox."""

# ruff: noqa: E402 - a program of its own

import shutil
import sys
import time
from functools import partial
from pathlib import Path
from tempfile import TemporaryDirectory

sys.path[:0] = [str(Path(__file__).parents[1]), str(Path(__file__).parents[2] / "tests")]

from brokering import INSTALL

from addons.sandbox.installs.projects import SANDBOX, set_up
from factorywager.addons.bench.measure import Case, CaseError
from factorywager.addons.bench.worker import serve
from harness.isolated import Isolated
from harness.mocks.package_registry import Registry


def _time_installs(machine: Isolated, command: list[str], count: int) -> list[float]:
    samples = []
    for _ in range(count):
        shutil.rmtree(machine.directory / "node_modules", ignore_errors=True)
        (machine.directory / "package-lock.json").unlink(missing_ok=True)
        began = time.perf_counter_ns()
        if status := machine.run(*command).status:
            raise CaseError(f"ended with status {status}")
        samples.append(float(time.perf_counter_ns() - began))
    return samples


def main() -> None:
    with TemporaryDirectory(prefix="fw-install-") as directory, Isolated(Path(directory)) as machine:
        machine.directory = machine.home / "shop"
        command = set_up(machine, "npm", Registry(machine, machine.directory))
        measure = partial(_time_installs, machine)
        serve(
            [
                Case("none.install", INSTALL, "npm alone", partial(measure, command)),
                Case("library.sandboxed_install", INSTALL, "factorywager", partial(measure, [*SANDBOX, *command])),
            ]
        )


if __name__ == "__main__":
    main()
