"""Whether each tool is set up to use the store, and the problems that `doctor` reports for those that are."""

import os
import re
from collections.abc import Mapping, Sequence
from typing import Final, NamedTuple

from factorywager.addons.integrations import registry
from factorywager.errors import FactoryWagerError, PlatformError
from factorywager.flow import Flow
from factorywager.model.credential_request import INTEGRATION_TOOLS
from factorywager.model.plurals import format_count
from factorywager.system.processes import require_in_path

from .files import find_setting, plan_change, read_text, tool_paths
from .git_config import read_config
from .git_helpers import find_overrides

# The launcher script that earlier versions wrote.
_LEGACY_LAUNCHER: Final = re.compile(r"^#!/bin/sh\n(?:#.*\n)?exec '?(/[^'\n]*?)'? \"\$@\"\n")


class IntegrationState(NamedTuple):
    """A tool's configuration: whether it names this program, and whether that can be started."""

    tool: str
    path: str
    integrated: bool
    startable: bool


def list_integration_states(
    environment: Mapping[str, str] = os.environ, root: str | None = None
) -> list[IntegrationState]:
    """The state of every tool, also of those that were set up by hand.

    Args:
        root: the directory of the project whose agents are meant, too.
    """
    tools = INTEGRATION_TOOLS if root is None else (*INTEGRATION_TOOLS, *registry.AGENTS)
    states = []
    for tool in tools:
        paths = tool_paths(tool, environment, root if tool in registry.AGENTS else None)
        path = find_setting(tool, paths, [*map(read_text, paths)])
        try:
            require_in_path(registry.integration(tool).PROGRAM, environment)
            exists = True
        except PlatformError:
            exists = False
        states.append(IntegrationState(tool, path or paths[0], path is not None, exists))
    return states


def find_integration_problems(
    tool: str, environment: Mapping[str, str] = os.environ
) -> Flow[Sequence[tuple[str, str]]]:
    """Differences from what `integrate` leaves: values that the files still hold, and helpers beside ours.

    Each has a hint.

    Raises:
        FactoryWagerError: a file cannot be read, or our program is not there.
    """
    module = registry.integration(tool)
    paths = tool_paths(tool, environment)
    texts = [*map(read_text, paths)]
    problems = []
    program = require_in_path(module.PROGRAM, environment)

    try:
        change = yield from plan_change(module, paths, texts, (), program, environment)
    except FactoryWagerError:  # it has another arrangement for some places, which `integrate` names
        change = None
    if change and (number := len(change.values) + len(change.passwords)):
        with_plaintext = [path for path, old, new in zip(paths, texts, change.texts, strict=True) if old and old != new]
        verb = "still contains" if len(with_plaintext) == 1 else "still contain"
        hint = f"run `fw integrate {tool}` to move {'it' if number == 1 else 'them'} to the store"
        problems.append((f"{', '.join(with_plaintext)} {verb} {format_count(number, 'plaintext secret')}", hint))

    for path, text in zip(paths, texts, strict=True):
        started = _LEGACY_LAUNCHER.search(text or "")
        if started and not os.path.exists(started[1]):
            problems.append(
                (f"{path} runs {started[1]}, which no longer exists", f"run `fw integrate {tool}` to update it")
            )
        helper_paths = re.findall(
            rf"(?<![^\s'\"=@])/[^\s'\"=@]*/{module.PROGRAM}(?![\w./-])", "" if started else text or ""
        )
        for helper_path in dict.fromkeys(helper_paths):
            if not os.path.exists(helper_path):
                hint = f"run `fw integrate {tool} --undo`, then `fw integrate {tool}`"
                problems.append((f"{path} runs {helper_path}, which no longer exists", hint))

    if tool == "git" and (config := (yield from read_config(environment))):
        problems += find_overrides(config)
    return problems
