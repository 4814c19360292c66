"""Print a shell completion script for commands, options and secret names.

For bash, add this to ~/.bashrc, or on a Mac to ~/.bash_profile:

    eval "$(fw completion bash)"

For zsh, to ~/.zshrc, which may already have the first line:

    autoload -Uz compinit && compinit
    eval "$(fw completion zsh)"

For fish, to ~/.config/fish/config.fish:

    fw completion fish | source

For PowerShell, to $PROFILE:

    factorywager completion powershell | Out-String | Invoke-Expression
"""

from typing import TYPE_CHECKING, Literal, get_args

lazy from argcomplete.shell_integration import shellcode

from factorywager.cli.options import CommonOptions, argument
from factorywager.cli.results import Result
from factorywager.cli.session import Session
lazy from factorywager.cli.powershell_completion import build_script
lazy from factorywager.cli.program_path import locate_program

if TYPE_CHECKING:
    from .documents import Completion

Shell = Literal["bash", "zsh", "fish", "powershell"]


class Options(CommonOptions):
    shell: Shell = argument("SHELL", "bash, zsh, fish or powershell", choices=get_args(Shell))


def run(session: Session, options: Options) -> Result[Completion]:
    if options.shell == "powershell":
        script = build_script(locate_program())
    else:
        script = shellcode(["factorywager", "fw"], shell=options.shell)
    return Result(lambda: {"shell": options.shell, "script": script}, text=script.rstrip("\n"))
