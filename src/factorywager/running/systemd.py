"""Values as credentials of a systemd service, encrypted for this machine (systemd-creds(1))."""

import os
from collections.abc import Mapping

from factorywager.errors import PlatformError
from factorywager.flow import Deadline
from factorywager.system.processes import Command, RunProcess, find_program


def build_drop_in(values: Mapping[str, bytes], deadline: Deadline, environment: Mapping[str, str] = os.environ) -> str:
    """A part of the service's unit file; the service reads each value in ``$CREDENTIALS_DIRECTORY/NAME``.

    Raises:
        PlatformError: systemd-creds is not there, or cannot encrypt them.
        DeadlineError: it has not ended in time.
    """
    program = find_program("systemd-creds", environment)
    systemd_variables = {name: value for name, value in environment.items() if name.startswith("SYSTEMD_")}
    parts = ["[Service]\n"]
    for name, value in values.items():
        command = Command([program, "encrypt", "--pretty", f"--name={name}", "-", "-"], systemd_variables)
        finished = RunProcess(command, deadline, stdin_data=value).perform()
        if finished.status != 0:
            reason = finished.error_line or f"systemd-creds exited with status {finished.status}"
            raise PlatformError(
                f"cannot encrypt {name}: {reason}",
                hint="run this as root; only root can read the machine's encryption key",
            )
        parts.append(finished.output.decode())
    return "".join(parts)
