"""What a `Person` runs besides plain `fw`: ``python -m rules.team_scenarios.inside JOB ARGUMENTS``."""

import json
import os
import runpy
import sys


def use_terminal(device, *words):
    """Run `fw` on a pseudo-terminal. This process leads a session, so opening it makes it the controlling one."""
    terminal = os.open(device, os.O_RDWR)
    for number in range(3):
        os.dup2(terminal, number)
    os.close(terminal)
    sys.argv = ["fw", *words]
    runpy.run_module("factorywager", run_name="__main__")


def print_store(*services):
    from factorywager.blocking import Secrets

    secrets = Secrets()
    names = [(service, entry.name) for service in services for entry in secrets.list(service)]
    print(json.dumps([(service, name, secrets.get(service, name)) for service, name in names]), flush=True)
    os._exit(0)  # shutting the interpreter down takes longer than the rest


if __name__ == "__main__":
    globals()[sys.argv[1]](*sys.argv[2:])
