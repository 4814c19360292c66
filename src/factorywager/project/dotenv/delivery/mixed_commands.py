"""Stop a command that starts both tests and the app, if one variable would have to have a value for each."""

import os
import re
import sys
from collections.abc import Mapping, Sequence
from functools import cached_property
from itertools import dropwhile
from typing import TYPE_CHECKING, Final

from factorywager.errors import ConflictError
from factorywager.model.paths import format_path, get_current_directory
from factorywager.model.plurals import join_first
from factorywager.project.survey.files import PACKAGE_MANAGERS, identify_runner
from factorywager.project.survey.scripts.command_steps import Step, split_line
from factorywager.project.survey.scripts.modes import TEST, find_modes, has_test_word, is_test_path
from factorywager.project.survey.scripts.programs import (
    always_runs_tests,
    is_served_by,
    is_test_step,
    is_tooling,
    runs_app,
)
from factorywager.project.survey.scripts.started_code import read_shell_script
from factorywager.project.survey.tasks.make_recipes import list_recipe_lines

from .certainty import is_loaded_by_tests

if TYPE_CHECKING:
    from factorywager.project.dotenv.layout import DotenvLayout

    from .runner_files import RunnerFiles

_GOAL_RUNNERS: Final = ("make", "just", "task")


class MixedCommand:
    """Looks at the steps of a command that may start both tests and the app.

    Args:
        environment: those of the caller's variables that count.
    """

    def __init__(self, argv: Sequence[str], environment: Mapping[str, str], runners: RunnerFiles) -> None:
        self._argv = argv
        self._environment = environment
        self._runners = runners

    def settle_test_values(
        self, layout: DotenvLayout, name: str, paths: Sequence[str], winners: list[str]
    ) -> list[str]:
        """Return the files whose value the command takes in place of the stored one, after a look at its steps.

        Args:
            paths: the files that have another value for the variable.
            winners: those of them that win if the command's mode alone decides.

        Raises:
            ConflictError: the tests need such a file's value, and another step the stored one.
        """
        test_paths = [path for path in paths if _is_for_tests(layout, path)]
        task_paths = self._select_task_paths(name, winners)
        if not test_paths and not task_paths:
            return winners
        if self._has_one_value(layout):
            return winners

        steps = [step for step in self._steps if _depends_on_caller(step, name)]
        if not any(map(_may_run_tests, steps)):
            return _drop_test_paths(winners, test_paths, steps)

        is_withheld = bool(task_paths) or not set(test_paths).isdisjoint(winners)
        if _has_other_step(steps, name, self._argv, is_withheld=is_withheld):
            _reject_tests(layout, name, steps, [*test_paths, *task_paths], is_withheld=is_withheld)
        return winners

    def reject_shared_values(self, names: Sequence[str]) -> None:
        """Stop a command whose app would get these values, which are set for its tests.

        Raises:
            ConflictError: a step after the tests runs the project's own code.
        """
        if _is_meant_for_tests(self._argv, self._environment):
            return
        test = next(filter(_may_run_tests, self._steps), None)
        if test is not None and any(_has_other_step(self._steps, name, self._argv, is_withheld=True) for name in names):
            raise ConflictError(
                f"the command runs tests, which have their own {join_first(names)}, and other programs, "
                "which must not get that; one environment cannot have both",
                hint=_advise_starting_apart(test),
            )

    def _select_task_paths(self, name: str, winners: Sequence[str]) -> list[str]:
        """Return the runners' files among the winners, if a task's own value wins while another task may lack one."""
        return [path for path in winners if identify_runner(path) and not self._runners.has_own_value_throughout(name)]

    def _has_one_value(self, layout: DotenvLayout) -> bool:
        """Whether all steps are meant to have the same value, so that there is nothing to settle."""
        if _is_meant_for_tests(self._argv, self._environment):
            return True
        # The runner's own copy of `.env` used to win over the tests' value.
        return any(self._runners.exports(file.path) for file in layout.imported)

    @cached_property
    def _steps(self) -> list[Step]:
        return _list_steps(self._argv, self._runners)


def _drop_test_paths(winners: list[str], test_paths: Sequence[str], steps: Sequence[Step]) -> list[str]:
    """Return the winners for steps of which none runs tests."""
    if not any(map(runs_app, steps)):
        return winners
    # Only the name of a task, such as `config-test`, has suggested tests.
    return [path for path in winners if path not in test_paths]


def _depends_on_caller(step: Step, name: str) -> bool:
    """Whether a step is no tool, and does not set the variable itself."""
    return not is_tooling(step.words) and not any(word.startswith(f"{name}=") for word in step.launchers)


def _has_other_step(steps: Sequence[Step], name: str, argv: Sequence[str], *, is_withheld: bool) -> bool:
    """Whether a step besides the tests gets the stored value, or would miss it."""
    if not is_withheld:
        return not all(map(_may_run_tests, steps))
    # What comes before the tests prepares them.
    is_in_order = os.path.basename(argv[0]) != "make"
    later = dropwhile(lambda step: is_in_order and not _may_run_tests(step), steps)
    return any(not _may_run_tests(step) and _may_need(step, name) for step in later)


def _reject_tests(
    layout: DotenvLayout, name: str, steps: Sequence[Step], paths: Sequence[str], *, is_withheld: bool
) -> None:
    for path in paths:
        for step in steps:
            if _may_use(step, path, is_withheld=is_withheld):
                raise _make_error(layout, name, path, step)


def _is_for_tests(layout: DotenvLayout, path: str) -> bool:
    if identify_runner(path) or path in map(layout.resolve_path, layout.table.hides):
        return False
    file = layout.find_file(path)
    return is_test_path(path, layout.table.directory) if file is None else is_loaded_by_tests(layout, file)


def _is_meant_for_tests(argv: Sequence[str], environment: Mapping[str, str]) -> bool:
    """Whether the caller's mode, or the name of what was typed, makes every step a part of the tests."""
    if not argv or TEST in find_modes([], environment, get_current_directory()):
        return True
    program, *arguments = argv
    if os.path.basename(program) in _GOAL_RUNNERS:
        goals = [word for word in arguments if not word.startswith("-") and "=" not in word]
        return bool(goals) and all(map(has_test_word, goals))
    if program in PACKAGE_MANAGERS:
        return arguments[:1] == ["t"] or has_test_word(" ".join(arguments))
    return "-c" not in arguments and has_test_word(" ".join(map(os.path.basename, argv)))


def _list_steps(argv: Sequence[str], runners: RunnerFiles) -> list[Step]:
    """Return the steps that a command runs under no condition."""
    directory = get_current_directory()
    if os.path.basename(argv[0]) == "make":
        # The recipes of an inner make are among the lines.
        lines = [line for line in list_recipe_lines(argv[1:], directory) if "$(MAKE)" not in line]
        return [step for line in lines for step in split_line(line, directory)]
    script = next(filter(None, map(read_shell_script, argv[:2])), "")
    if always_runs_tests(script, directory):
        return split_line(script, directory)
    return runners.list_steps_in_order()


def _may_need(step: Step, name: str) -> bool:
    """Whether a step runs the project's own code, unlike a script of linters or ``python -m json.tool``."""
    if not runs_app(step):
        return False
    scripts = (read_shell_script(os.path.join(step.folder, word)) for word in step.argv[:2])
    if script := next(filter(None, scripts), ""):
        return name in re.findall(r"\w+", script) or any(map(runs_app, split_line(script, step.folder)))
    is_library_module = step.words[1:2] == ["-m"] and "".join(step.words[2:3]).split(".")[0] in sys.stdlib_module_names
    return not is_library_module


def _may_run_tests(step: Step) -> bool:
    if is_test_step(step) or _is_hidden_test(step) or TEST in find_modes(step.argv, {}, step.folder):
        return True
    return any(has_test_word(read_shell_script(os.path.join(step.folder, word))) for word in step.argv[:2])


def _may_use(step: Step, path: str, *, is_withheld: bool) -> bool:
    """Whether a step's tests take a file's value. A mere guess at tests counts only if it costs the app its secret."""
    if is_test_step(step) and not identify_runner(path):
        return is_served_by(step, path)
    return _is_hidden_test(step) or (is_withheld and _may_run_tests(step))


def _is_hidden_test(step: Step) -> bool:
    """Whether a step is one such as ``$(GO) test`` or ``$(PYTEST)``, whose program only make knows."""
    return "$" in step.words[0] and has_test_word(" ".join(step.words[:3]).lower())


def _make_error(layout: DotenvLayout, name: str, path: str, test: Step) -> ConflictError:
    def is_contested(variable: str) -> bool:
        line = layout.find_line(variable)
        rivals = [file.path for file in layout.find_other_files(variable, None)]
        return bool(line and line.form == "comment") and path in (
            *rivals,
            *layout.nearby.find_default_setters(variable),
        )

    names = list(dict.fromkeys([name, *filter(is_contested, layout.table.variables)]))
    options = " ".join(f"--except {variable}" for variable in names)
    return ConflictError(
        f"the command runs tests, which take {join_first(names)} from {format_path(path)}, "
        "and other programs, which need the stored value; one environment cannot have both",
        hint=f"{_advise_starting_apart(test)}; if only the tests use the value, run `fw run {options} -- COMMAND`",
    )


def _advise_starting_apart(test: Step) -> str:
    return f"give `{test.line}` and the app a `fw run --` each, on the command line or inside the script"
