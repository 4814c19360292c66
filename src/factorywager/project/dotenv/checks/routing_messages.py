"""The messages about variables that a program gets directly, or that are left to its loader."""

from collections.abc import Collection, Iterator, Mapping, Sequence
from typing import TYPE_CHECKING

from factorywager.model.paths import format_path, get_current_directory
from factorywager.model.plurals import join_first
from factorywager.project.dotenv.forms import choose_form
from factorywager.project.dotenv.grouping import VariableWarning, state_fact
from factorywager.project.dotenv.values import is_sample
from factorywager.project.manifest.compiled import DEFAULT_PROFILE
lazy from factorywager.model.op_references import describe_unresolved, runs_op
lazy from factorywager.project.dotenv.missing_files import report_missing_files
lazy from factorywager.project.survey.scripts.command_variables import list_command_variables
lazy from factorywager.project.survey.scripts.modes import list_scripts

if TYPE_CHECKING:
    from factorywager.project.dotenv.layout import DotenvFile, DotenvLayout
    from factorywager.project.dotenv.request import DeliveryRequest
    from factorywager.project.dotenv.syntax.lines import DotenvLine


def describe_used_by_command(argv: Sequence[str], withheld: Collection[str]) -> list[VariableWarning]:
    """Name those of the variables that are left to the loader, although the command line itself uses them."""
    text = "\n".join([" ".join(argv), *list_scripts(argv, get_current_directory(), with_hooks=True)])
    if not any(name in text for name in withheld):
        return []
    fact = "not set for this command line, but left to a dotenv loader; add `--only NAME` for each variable it needs"
    return [state_fact(name, fact) for name in list_command_variables(text) if name in withheld]


def warn_if_files_missing(layout: DotenvLayout, request: DeliveryRequest, environment: Mapping[str, str]) -> None:
    """Say how to get the settings in a clone or work tree that lacks the imported files, or a profile's."""
    has_profile = any(profile != DEFAULT_PROFILE for profile in layout.profiles)
    if has_profile or layout.find_missing_file():
        report_missing_files(layout, environment, request.warn, request.advise)


def describe_op_references(file: DotenvFile, names: Sequence[str], argv: Sequence[str]) -> Iterator[str]:
    """Yield a warning for the lines that still have 1Password references, unless the command resolves them."""
    if not runs_op(argv):
        path = format_path(file.path)
        yield f"{describe_unresolved(list(names), path)}; run `fw import {path}`, or use `op run`"


def describe_ignored_input(file: DotenvFile, part: str, name: str) -> str:
    """Say that a file sets a part of a stored template, which is built before any loader runs."""
    return f"{format_path(file.path)} sets {part}, but that value is not used to build {name}"


def describe_other_case(variables: Mapping[str, str], environment: Mapping[str, str]) -> Iterator[str]:
    """Yield a warning if one of these, such as ``api_key``, competes with the caller's ``API_KEY``."""
    callers_names = dict(zip(map(str.lower, environment), environment, strict=True))
    for name, value in variables.items():
        other = callers_names.get(name.lower())
        if other is not None and name not in environment and environment[other] != value:
            yield f"pydantic-settings ignores case, so the project's {name} may beat your {other}; set {name} instead"


def describe_overridden(name: str, path: str, advice: str = "") -> VariableWarning:
    """Say that the stored value wins over that of a file which the command may load."""
    return state_fact(name, f"also set in {format_path(path)}, and this command gets the stored value{advice}")


def advise_on_override(layout: DotenvLayout, name: str, path: str) -> str:
    """Return how a file gets its value back from the stored one."""
    # In a project with only .env.development, there is no file in which `setup` could add a line.
    has_base_file = any(file.mode is None for file in layout.imported)
    for file in layout.imported:
        if file.path == path and not has_base_file and file.lines[name].refers_to_store:
            return f"if you meant to change that file's, run `fw delete NAME` and `fw set NAME --profile {file.mode}`"
    line = layout.find_line(name)
    fix = "fw import" if line is not None and line.refers_to_store else "fw setup"
    return f"run `{fix}` to let your dotenv loader decide"


def describe_plaintext(layout: DotenvLayout, file: DotenvFile, line: DotenvLine, value: str) -> VariableWarning | None:
    """Say that a secret's value is from its line, unless an import would leave it there."""
    if is_sample(layout, line) or choose_form(layout, file, line.name, value).form == "value":
        return None
    path = format_path(file.path)
    profile = layout.find_server_profile(file.path)
    advice = f"run `fw import {path}` to store it"
    if profile is not None:
        advice = f"on a developer's computer, store it with `fw set NAME --profile {profile}`"

    def describe(names: Sequence[str]) -> str:
        return f"using the plaintext value of {join_first(names)} in {path}, not a stored one; {advice}"

    return VariableWarning(line.name, describe)
