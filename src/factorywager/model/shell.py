"""Write commands for hints, so that they work when pasted into this system's shell.

On Windows that may be cmd.exe, PowerShell or Git Bash.  Text for a program that parses it, such as a hook script or a
command run over SSH, needs that program's quoting instead.
"""

import os
import re
import sys
from collections.abc import Iterable, Mapping, Sequence
lazy from shlex import quote


def quote_argument(argument: str) -> str:
    """One argument, quoted if the shell would change it."""
    if _detect_shell() != "sh":
        return _quote_for_windows(argument)
    return re.sub(r"\\(?=[\\'])", r"'\\\\'", quote(argument))  # fish has these two escapes within single quotes


def join_arguments(argv: Iterable[str]) -> str:
    return " ".join(map(quote_argument, argv))


def join_command(argv: Sequence[str]) -> str:
    """A command line whose program may be a path.  PowerShell runs a quoted path only after ``&``."""
    program, *arguments = argv
    if _detect_shell() != "sh" and re.fullmatch(r"[\w./\\:-]+", program):
        return f"{program} {join_arguments(arguments)}"
    return ("& " if _detect_shell() == "powershell" else "") + join_arguments(argv)


def chain_commands(*commands: str, directory: str = "", variables: Mapping[str, str] | None = None) -> str:
    """One line that runs commands until one fails.  Windows PowerShell 5.1 has no ``&&``.

    Args:
        directory: where they run, as a quoted argument.
        variables: for the first command, with quoted values.  cmd.exe and PowerShell keep them for the session.
    """
    shell, steps = _detect_shell(), list(commands)
    for name, value in (variables or {}).items():
        bare = value.strip('"')
        prefixes = {
            "sh": f"{name}={value}",
            "cmd": f'set "{name}={bare}" &&',
            "powershell": f"$env:{name} = {value};" if value.startswith(("'", '"')) else f"$env:{name} = '{value}';",
        }
        steps[0] = f"{prefixes[shell]} {steps[0]}"

    if directory:  # cmd.exe would stay on its drive, and PowerShell would take [id] for a wildcard
        is_special = shell == "powershell" and re.search(r"[\[\]`]|^[-+]", directory)
        steps.insert(0, f"cd {'/d ' if shell == 'cmd' else '-LiteralPath ' if is_special else ''}{directory}")

    if shell == "powershell":
        return "; if ($?) { ".join(steps) + " }" * (len(steps) - 1)
    return " && ".join(steps)


def format_file_copy_command(source: str, target: str) -> str:
    """The command that copies a file."""
    if _detect_shell() != "sh":
        return join_arguments(["copy", os.path.normpath(source), os.path.normpath(target)])
    return join_arguments(["cp", source, target])


def redirect_input(command: str, file: str = "FILE") -> str:
    """A command that reads a file.  PowerShell has no ``<``, and its pipes re-encode text."""
    return f'cmd /c "{command} < {file}"' if _detect_shell() != "sh" else f"{command} < {file}"


def format_clock_advice() -> str:
    """How to set a wrong clock."""
    if sys.platform == "win32":
        return "run `w32tm /resync` as an administrator to sync the clock"
    if sys.platform == "darwin":
        return "run `sudo sntp -sS time.apple.com` to sync the clock"
    return "run `timedatectl set-ntp true` to sync the clock"


def _quote_for_windows(argument: str) -> str:
    """Double quotes work in cmd.exe and PowerShell, except around characters that one of them expands there."""
    is_cmd = _detect_shell() == "cmd"
    if re.fullmatch(r"[\w./:=+-]+", argument):
        return argument
    if re.search('[$`"\u201c-\u201e]', argument) and not is_cmd:  # PowerShell takes typographic quotes for quotes
        return "'" + re.sub("['\u2018-\u201b]", r"\g<0>\g<0>", argument) + "'"
    if is_cmd and argument.count("%") > 1:  # %NAME% is expanded within quotes too, but %"NAME"% is not
        return "%".join(map(_put_in_double_quotes, argument.split("%")))
    return _put_in_double_quotes(argument)


def _put_in_double_quotes(argument: str) -> str:
    """Backslashes are doubled only before a quote (Microsoft, "Parsing C command-line arguments")."""
    return '"' + re.sub(r'(\\+)(?="|\Z)', r"\1\1", argument).replace('"', '""') + '"'


def _detect_shell() -> str:
    """Each shell leaves a mark in the environment.  If one was started from another, PowerShell is assumed.

    PowerShell puts the user's own folder first in ``PSModulePath`` (about_PSModulePath).
    """
    if sys.platform != "win32":
        return "sh"
    modules = os.environ.get("PSMODULEPATH", "").lower().partition(";")[0]
    if modules.endswith("powershell\\modules") and "program files" not in modules:
        return "powershell"
    return "sh" if "MSYSTEM" in os.environ else "cmd" if "PROMPT" in os.environ else "powershell"
