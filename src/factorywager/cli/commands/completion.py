"""Print a shell completion script for commands, options and secret names.

eval "$(fw completion bash)"                                          in ~/.bashrc
eval "$(fw completion zsh)"                                           in ~/.zshrc, after compinit
fw completion fish | source                                           in ~/.config/fish/config.fish
factorywager completion powershell | Out-String | Invoke-Expression   in $PROFILE
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Literal, get_args

from ..options import CommonOptions, argument
from ..results import Result
from ..session import Session

if TYPE_CHECKING:
    from .documents import Completion

Shell = Literal["bash", "zsh", "fish", "powershell"]


class Options(CommonOptions):
    shell: Shell = argument("SHELL", "bash, zsh, fish or powershell", choices=get_args(Shell))


def run(session: Session, options: Options) -> Result[Completion]:
    from argcomplete.shell_integration import shellcode

    if options.shell == "powershell":
        from ..powershell_completion import build_script
        from ..program_path import locate_program

        script = build_script(locate_program())
    else:
        script = shellcode(["factorywager", "fw"], shell=options.shell)
    return Result(lambda: {"shell": options.shell, "script": script}, text=script.rstrip("\n"))
