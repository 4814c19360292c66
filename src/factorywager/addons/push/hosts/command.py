"""Any other host, through a command of the user's."""

from typing import TYPE_CHECKING, Final

from factorywager.model.shell import join_arguments
from factorywager.records.pushes import Destination

from .host import Call, Changes, Host

if TYPE_CHECKING:
    from collections.abc import Iterator

    from factorywager.addons.push.client import HostClient
    from factorywager.flow import Flow
    from factorywager.project.project import Project
    from factorywager.records.pushes import PushTarget

NAME_PLACEHOLDER: Final = "{name}"


class CustomCommand(Host):
    title = "command"
    afterwards = "Only the command's exit status was checked."

    def __init__(self, target: PushTarget) -> None:
        super().__init__(target)
        self.programs = target.arguments[:1]

    def find_destination(self, client: HostClient, project: Project) -> Flow[Destination]:
        """The command's text is all that is known."""
        yield from ()
        command = join_arguments(self.arguments)
        return Destination(f"command `{command}`", {"folder": self.target.folder, "command": command})

    def build_list_call(self) -> None:
        return None

    def build_calls(self, changes: Changes) -> Iterator[Call]:
        for name, value in changes.items():
            yield Call([name], [word.replace(NAME_PLACEHOLDER, name) for word in self.target.arguments[1:]], value)

    def find_value_problem(self, value: bytes) -> None:
        return None
