"""Install vercel on a `Deployment`, and log it in to the mock."""

import json
import shlex

from ..conda import install_programs
from ..mocks.hosts.host import TOKEN
from ..mocks.hosts.vercel import Vercel
from .node_clis import install_node_cli


def set_up(machine) -> None:
    programs = install_programs("node24")
    program = install_node_cli("vercel", machine.version)
    machine.env["PATH"] = f"{machine.home}/.local/bin:{programs}:{machine.env['PATH']}"
    machine.host = Vercel(machine)
    machine.env |= {"NO_UPDATE_NOTIFIER": "1", "VERCEL_TELEMETRY_DISABLED": "1"}
    # Only an option can change the address of the API.
    command = shlex.join([str(program), "--api", machine.host.server.url])
    machine.write_file(".local/bin/vercel", f'#!/bin/sh\nexec {command} "$@"\n').chmod(0o755)
    machine.login = machine.write_file(".local/share/com.vercel.cli/auth.json", json.dumps({"token": TOKEN}))
    link = {"orgId": Vercel.TEAM, "projectId": Vercel.PROJECT, "projectName": "shop"}
    machine.write_file("shop/.vercel/project.json", json.dumps(link))
