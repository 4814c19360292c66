"""Plan `fw import`, `fw migrate` and `fw integrate` without the store, to learn what each would leave in a file."""

from __future__ import annotations

import os
import re
from collections.abc import Mapping, Sequence
from typing import Final, NamedTuple

from ...errors import ConflictError, PlatformError
from ...flow import Deadline, Flow
from ...migration.importing.batch import plan_batch
from ...migration.importing.choosing import Wishes
from ...migration.importing.gathering import gather
from ...migration.importing.planning import Context
from ...migration.importing.targets import Services
from ...migration.selection import Selection, select
from ...model.settings import DEFAULT_SERVICE
from ...operations import Operations
from ...project import value_files
from ...stores.memory import MemoryStore
from ...tools import registry
from ...tools.integrations import npm
from ...tools.integrations.files import CONFIGURATION, plan_change, startable, tool_paths
from ...transports.files.exchange import read_if_there
from ...transports.processes import Command, Run, find
from .findings import Exposure
from .locations import Source, list_locations
from .reading import examine_file

_OLDEST_PIP: Final = (23, 1)  # see `tools.integrations.pip`


class Prospect(NamedTuple):
    """What a command would do about an exposure.

    Attributes:
        moves: whether it would move any of its secrets.
        notes: sentences about those that it would leave.
    """

    moves: bool
    notes: tuple[str, ...] = ()


def rehearse_import(exposure: Exposure, folder: str, deadline: Deadline) -> Flow[Prospect]:
    """Plan `fw import` of an exposure's files in a folder."""
    named = []
    for file in exposure.files:
        named.append((yield from value_files.read(file, "dotenv", deadline)))
    gathered = yield from gather(named, Services(DEFAULT_SERVICE, False, ()), deadline, folder)
    operations = Operations(MemoryStore())
    context = Context(operations, Wishes(), gathered.survey.top, gathered.survey.files, None, None)
    try:
        batch = yield from plan_batch(context, gathered.root, gathered.folders, DEFAULT_SERVICE)
    except ConflictError:
        if any(target.file for target, _ in gathered.folders):  # it depends on what an earlier import has stored
            return Prospect(True)
        raise
    finally:
        operations.close()
    moves = any(move.is_new and move.found.key in exposure.names for plan in batch.plans for move in plan.moves)
    left = [each for plan in batch.plans for each in plan.left if each.name in exposure.names and each.reason]
    return Prospect(moves, tuple(dict.fromkeys(f"`fw import` leaves {each.name}: {each.why}." for each in left)))


def rehearse_migration(exposure: Exposure, form: str, deadline: Deadline) -> Flow[Prospect]:
    """Plan `fw migrate --replace --secrets` of an exposure's files."""
    moved = set[str]()
    for file in exposure.files:
        source = yield from value_files.read(file, form, deadline)
        chosen = select([source], Selection(secrets=True), DEFAULT_SERVICE)
        moved.update(each.found.key for each in chosen if each.found.places)
    left = [name for name in exposure.names if name not in moved]
    notes = (f"`fw migrate` leaves {', '.join(left)}, which the shell computes.",) if left else ()
    return Prospect(len(left) < len(exposure.names), notes)


def rehearse_integration(
    exposure: Exposure, environment: Mapping[str, str], claimed: dict[object, str], deadline: Deadline
) -> Flow[Prospect]:
    """Plan `fw integrate` of an exposure's tool.

    Args:
        claimed: the entries that other rows' commands store; this one's are added.
    """
    tool, path = exposure.tool or "", os.path.realpath(exposure.files[0])
    paths = tool_paths(tool, environment)
    if path not in paths:
        return Prospect(False, (f"`fw integrate {tool}` does not read this file.",))
    module = registry.integration(tool)
    program = startable(module.PROGRAM, environment)
    raws = [read_if_there(each, CONFIGURATION) for each in paths]
    texts = [None if raw is None else raw.decode("utf-8", "surrogateescape") for raw in raws]
    change = yield from plan_change(module, paths, texts, (), program, environment)
    after = (change.texts[paths.index(path)] or "").encode("utf-8", "surrogateescape")
    rows = examine_file(Source(path, tool, _find_form(exposure, environment)), after)
    left = [name for row in rows if isinstance(row, Exposure) for name in row.names]
    notes = (f"`fw integrate {tool}` leaves {', '.join(left)}.",) if left else ()
    if len(left) >= len(exposure.names):
        return Prospect(False, notes)
    entries: dict[object, str] = dict([*change.values.items(), *change.passwords.items()])
    if any(claimed.get(name, value) != value for name, value in entries.items()) or (
        not exposure.is_in_use and _has_moved_registry(texts)
    ):
        return Prospect(False, ("Another file has different credentials for the same server.",))
    if tool == "pip" and (yield from _is_pip_outdated(environment, deadline)):
        raise PlatformError("pip before 23.1 cannot use the store", hint="update pip, then run `fw integrate pip`")
    claimed.update(entries)
    return Prospect(True, notes)


def _find_form(exposure: Exposure, environment: Mapping[str, str]) -> str:
    """The format in which the checkup has read a tool's file."""
    forms = {
        os.path.realpath(os.path.join(base, source.path)): source.form
        for base, source in list_locations(os.path.expanduser("~"), environment)
    }
    return forms.get(os.path.realpath(exposure.files[0]), "text")


def _has_moved_registry(texts: Sequence[str | None]) -> bool:
    """Whether the store already has a login for one of the registries in a project's ``.npmrc``."""
    listed, text = texts
    return any(re.search(rf"(?m)^//{re.escape(place)}/?:_", text or "") for place in npm.moved_places(listed or ""))


def _is_pip_outdated(environment: Mapping[str, str], deadline: Deadline) -> Flow[bool]:
    try:
        # a pip.py in the current directory must not run
        argv = [find("python3", environment), "-Bc", "import sys; del sys.path[0]; import pip; print(pip.__version__)"]
        done = yield Run(Command(argv, environment), deadline)
    except PlatformError:
        return False
    version = tuple(map(int, re.findall(rb"\d+", done.output)[:2]))
    return done.status == 0 and version < _OLDEST_PIP
