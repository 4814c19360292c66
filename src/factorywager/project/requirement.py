"""One error for all values that a project needs and that are missing or not valid."""

from __future__ import annotations

import os
from collections.abc import Mapping, Sequence

from ..errors import CorruptError, FactoryWagerError, NotFoundError, again
from .manifest.compiled import Manifest
from .outcome import ValueOutcome, ValueStatus

_MISSING = (ValueStatus.MISSING_REQUIRED, ValueStatus.WOULD_GENERATE)
_NAMED = 10  # names in a hint; `setup` finds them all without
_FILE = ".env"
_OF_ONE_MACHINE = ".env.local"  # which programs prefer to the other


def check(manifest: Manifest, outcomes: Mapping[str, ValueOutcome], *, at_run: bool = True) -> None:
    """Check that all required values are there and valid.

    Groups are judged over the declarations that have an outcome.

    Args:
        at_run: whether the values are used now.  If not, values that each run asks for, or obtains, may be missing.

    Raises:
        NotFoundError: a value is missing, or a group's rule does not hold.
        CorruptError: all values are there, and one does not meet its declaration.
        StoreError: a source failed; the error is the source's own, and names all other problems, too.

    .. versionadded:: 1.4
    """
    failed = [each for each in outcomes.values() if each.status is ValueStatus.FAILED]
    not_there = (*_MISSING, ValueStatus.WOULD_ASK, ValueStatus.WOULD_LEASE) if at_run else _MISSING
    missing = [each for each in outcomes.values() if each.status in not_there and manifest.requires(each.declaration)]
    invalid = [each for each in outcomes.values() if each.status is ValueStatus.INVALID]
    present = [name for name, each in outcomes.items() if each.value is not None]
    groups = manifest.broken_groups(present, list(outcomes))
    lines = [*map(_line, [*failed, *missing, *invalid]), *map(str, groups)]
    if not lines:
        return
    text = lines[0] if len(lines) == 1 else "\n  ".join([_head(failed, missing, invalid, groups), *lines])
    names = [each.name for each in [*missing, *invalid] if manifest.keeper(each.declaration) is not None]
    said = " ".join(["factorywager setup", *names] if len(names) <= _NAMED else ["factorywager setup"])
    hint = f"`{said}` asks for what is missing" if names else None
    own = manifest.profiles[-1]
    of_profile = f"{_FILE}.{own}"
    for file, taking in (
        (of_profile, [of_profile, "--service", f"{manifest.service}/{own}"]),
        (_OF_ONE_MACHINE, [_OF_ONE_MACHINE]),
        (_FILE, []),
    ):
        if written := _written(file, names):
            which = ["--all"] if len(written) > _NAMED else [word for name in written for word in ("--only", name)]
            command = " ".join(["factorywager migrate", *taking, *which])
            hint = f"`{command}` stores what {file} has"
            break
    else:
        if names and not os.path.lexists(_FILE) and (other := find_in_main_work_tree(_FILE)) and _written(other, names):
            from ..model.shell import format_copy

            hint = f"`{format_copy(other, _FILE)}` gives this work tree the values of the main one"
    cause = next((each.error for each in failed if each.error is not None), None)
    if cause is not None:
        raise _like(cause, text) from cause
    if missing or groups:
        raise NotFoundError(text, hint=hint or "`fw explain NAME` shows where each is looked for")
    raise CorruptError(text, hint=hint)


def _written(file: str, names: Sequence[str]) -> list[str]:
    """The variables among these whose values are in a file of the current directory that is no source."""
    from ..formats.classification import is_value
    from ..formats.dotenv import read_values
    from ..transports.files.reading import read_found

    try:
        values = read_values(read_found(file, 1 << 20), file, {}) if names else {}
    except (OSError, FactoryWagerError):
        return []
    return [name for name in names if is_value(name, values.get(name) or "")]


def find_in_main_work_tree(path: str) -> str | None:
    """The file in the same place of the repository's main work tree, if this is one that `git worktree` has added."""
    from ..transports.repositories import repository_of, top_of

    here = os.path.realpath(os.curdir)
    folder = os.path.realpath(os.path.dirname(path) or os.curdir)
    top = top_of(folder)
    try:
        repository = None if top is None else repository_of(os.path.join(top, ".git"))
    except OSError:  # it is a directory
        return None
    if top is None or repository is None or os.path.basename(repository) != ".git":
        return None
    main = os.path.join(os.path.dirname(repository), os.path.relpath(folder, top), os.path.basename(path))
    return os.path.relpath(main, here)


def _head(
    failed: Sequence[ValueOutcome],
    missing: Sequence[ValueOutcome],
    invalid: Sequence[ValueOutcome],
    groups: Sequence[object],
) -> str:
    counted = (
        (len(failed), "could not be read"),
        (len(missing), "missing"),
        (len(invalid), "not valid"),
        (len(groups), "in groups whose rule does not hold"),
    )
    return "the project's values: " + ", ".join(f"{count} {what}" for count, what in counted if count)


def _line(outcome: ValueOutcome) -> str:
    what = {
        ValueStatus.FAILED: "could not be read",
        ValueStatus.INVALID: "is not valid",
        ValueStatus.WOULD_GENERATE: "is missing",
        ValueStatus.WOULD_ASK: "is missing",
        ValueStatus.WOULD_LEASE: "is missing",
        ValueStatus.MISSING_REQUIRED: "is missing",
    }[outcome.status]
    said = [outcome.problem] if outcome.problem else []
    return f"{outcome.name} {what}: {'; '.join([*map(str, outcome.tried), *said])}"


def _like(cause: FactoryWagerError, text: str) -> FactoryWagerError:
    """The same kind of error, with everything in its text."""
    error = again(cause)
    error.message = text
    error.args = (text,)
    # the text names stores and entries itself
    error.store = error.service = error.name = None
    return error
