"""The XML definition of a task for the Windows Task Scheduler (Microsoft's "Task Scheduler Schema").

`schtasks /tr` takes at most 261 characters, and can set neither a working directory nor what happens on battery.
"""

from collections.abc import Sequence
from html import escape
from typing import Final

from factorywager.errors import ArgumentValueError

from .windows_programs import build_command_line

_MAX_PATH: Final = 260  # characters; the schema's `pathType`

# InteractiveToken: the task runs while the user is logged on, needs no password, and can use Credential Manager.
_TASK: Final = """\
<Task version="1.2" xmlns="http://schemas.microsoft.com/windows/2004/02/mit/task">
  <RegistrationInfo>
    <Description>{description}</Description>
  </RegistrationInfo>
  <Triggers>
    <CalendarTrigger>{repetition}
      <StartBoundary>2020-01-01T12:17:00</StartBoundary>
      <ScheduleByDay>
        <DaysInterval>1</DaysInterval>
      </ScheduleByDay>
    </CalendarTrigger>
  </Triggers>
  <Principals>
    <Principal id="Author">
      <LogonType>InteractiveToken</LogonType>
      <RunLevel>LeastPrivilege</RunLevel>
    </Principal>
  </Principals>
  <Settings>
    <MultipleInstancesPolicy>IgnoreNew</MultipleInstancesPolicy>
    <DisallowStartIfOnBatteries>false</DisallowStartIfOnBatteries>
    <StopIfGoingOnBatteries>false</StopIfGoingOnBatteries>
    <StartWhenAvailable>true</StartWhenAvailable>
  </Settings>
  <Actions Context="Author">
    <Exec>
      <Command>{program}</Command>
      <Arguments>{arguments}</Arguments>
      <WorkingDirectory>{directory}</WorkingDirectory>
    </Exec>
  </Actions>
</Task>"""
_HOURLY: Final = """
      <Repetition>
        <Interval>PT1H</Interval>
        <Duration>P1D</Duration>
      </Repetition>"""


def render_task(description: str, argv: Sequence[str], directory: str, *, hourly: bool) -> str:
    """Return the ``Task`` element of a program that runs every hour, or else every day.

    Raises:
        ArgumentValueError: a path is too long.
        PlatformError: the arguments are too long.
    """
    program, *arguments = argv
    for what, path in (("Python's path", program), ("the directory", directory)):
        if len(path) > _MAX_PATH:
            raise ArgumentValueError(
                f"cannot write a task-scheduler timer: {what} is longer than {_MAX_PATH} characters",
                hint="use a shorter path",
            )

    texts = {
        "description": description,
        "program": f'"{program}"' if " " in program else program,
        "arguments": build_command_line(program, arguments),
        "directory": directory,
    }
    escaped = {name: escape(text, quote=False) for name, text in texts.items()}
    return _TASK.format(repetition=_HOURLY if hourly else "", **escaped)


def encode_task(task: str) -> bytes:
    """Return the file that `schtasks /xml` reads: UTF-16 with a byte order mark, as Windows exports it."""
    return f'\ufeff<?xml version="1.0" encoding="UTF-16"?>\n{task}\n'.replace("\n", "\r\n").encode("utf-16-le")
