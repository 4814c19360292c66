"""List the steps of a make target or a shell script that does nothing but run its lines as they are written."""

import os
import re
from typing import Final

from factorywager.project.survey.files import read_text, remove_comments
from factorywager.project.survey.scripts.command_steps import Step, split_line

from .make_recipes import follow_goals, read_makefile

_SHELL: Final = r"(?:ba|da|z)?sh"
# With these, make may set variables, choose other lines, or carry a `cd` from one line to the next.
_MAKE_DIRECTIVE: Final = r"(?m)\b(?:s?include|export|SHELL|ONESHELL)\b|^ *if(?:n?eq|n?def)\b|\$[({](?:shell|eval) "
# A variable, a substitution, a redirection that may write an env file, or a launcher that may load one.
_NOT_LITERAL: Final = r"[$`>]|\b(?:bunx?|(?:uv|poetry|pipenv|pdm|hatch) run)\b"


def list_literal_steps(step: Step) -> list[Step]:
    """Return the steps that may use a variable; none for another program, or if only running it could tell."""
    lines = _list_recipe_lines(step) if step.words[0] == "make" else _list_script_lines(step)
    if any(re.search(_NOT_LITERAL, line) for line in lines):
        return []
    steps = [inner for line in lines for inner in split_line(line, step.folder)]
    return steps if all(call.is_plain for inner in steps for call in inner.calls) else []


def _list_recipe_lines(step: Step) -> list[str]:
    text = read_makefile(step.folder)
    if re.search(_MAKE_DIRECTIVE, text):
        return []
    # make exports its own value of a variable that the environment has too.
    if re.search(r"(?m)^(?!\t).*\bCOMPOSE_ENV_FILES\b", f"{step.command}\n{text}"):
        return []

    recipes = follow_goals(step.words[1:], text)
    return recipes.lines if recipes.is_complete else []


def _list_script_lines(step: Step) -> list[str]:
    """A script is one line, so that its ``cd`` lasts."""
    words = step.argv[len(step.launchers) :]
    has_shell = re.fullmatch(_SHELL, step.words[0]) is not None and len(words) > 1
    script, *arguments = words[1:] if has_shell else words
    if not has_shell and "/" not in script:  # it is found in PATH
        return []

    text = read_text(os.path.join(step.folder, script))
    if not has_shell and not re.match(rf"#!.*\b{_SHELL}\b", text):
        return []
    return [remove_comments(text).replace("\\\n", " ").replace('"$@"', " ".join(arguments))]
