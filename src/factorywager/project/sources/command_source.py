"""`CommandSource`: a program that prints one value; it runs only if the project is allowed to start programs."""

from collections.abc import Sequence
from typing import TYPE_CHECKING

from factorywager.errors import FactoryWagerError
from factorywager.flow import Deadline, Flow
from factorywager.model import Secret
from factorywager.project.manifest.compiled import Declaration

from .source import SourceAnswer

if TYPE_CHECKING:
    from factorywager.system.programs import ProjectCommandRunner


class CommandSource:
    """A program for each value: ``{name}`` in its arguments is the entry's name.  No output means no value."""

    may_block = is_text = False
    is_expensive = True

    def __init__(self, name: str, argv: Sequence[str], programs: ProjectCommandRunner) -> None:
        self.name = name
        self._argv = argv
        self._programs = programs

    def describe_location(self, declaration: Declaration) -> str:
        return f"{self.name} ({self._argv[0]})"

    def read(self, wanted: Sequence[Declaration], deadline: Deadline) -> Flow[SourceAnswer]:
        values: dict[str, Secret] = {}
        failures: dict[str, FactoryWagerError] = {}
        for declaration in wanted:
            argv = [
                word.replace("{name}", declaration.name_in_source(self.name) or declaration.entry)
                for word in self._argv
            ]
            try:
                output = yield from self._programs.read_output(argv, deadline)
            except FactoryWagerError as error:
                failures[declaration.variable] = error
                continue
            if output:
                values[declaration.variable] = Secret(output)

        reasons = dict.fromkeys((declaration.variable for declaration in wanted), "printed nothing")
        return SourceAnswer(values, failures, reasons)
