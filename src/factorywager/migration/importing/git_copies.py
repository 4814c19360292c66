"""Warn of the copies that git has of a file whose secrets move: in the last commit, and in the index."""

import json
import os
from collections.abc import Collection, Iterator

from factorywager.flow import Deadline, Flow
from factorywager.model.paths import format_path, identify_path
from factorywager.model.shell import quote_argument
from factorywager.system.git import warn_if_git_fails


def warn_of_unchecked_copies(path: str, deadline: Deadline) -> Flow[None]:
    """Warn if git cannot say whether it has a copy of a file."""
    consequence = "committed and staged files were not checked; if a secret was committed, rotate it"
    yield from warn_if_git_fails(os.path.dirname(identify_path(path)), consequence, deadline)


def has_value(content: bytes | None, value: str) -> bool:
    """Whether a version of a file has a value, as it is or with the escapes of a quoted string."""
    if not content or not value:
        return False
    spellings = (value, json.dumps(value)[1:-1], json.dumps(value, ensure_ascii=False)[1:-1])
    return any(spelling.encode(errors="surrogateescape") in content for spelling in spellings)


def describe_tracked(file: str, secrets: Collection[str], committed: bytes | None) -> Iterator[str]:
    """Yield a warning if the last commit has the file."""
    if committed is None:
        return
    warning = f"{file} is tracked by git: once you commit this change, your teammates will need fw too"
    if any(has_value(committed, secret) for secret in secrets):
        warning += "; the secrets are still in the git history, so rotate them"
    yield warning


def describe_staged(
    path: str, secrets: Collection[str], *, staged: bytes | None, committed: bytes | None
) -> Iterator[str]:
    """Yield a warning if the next commit would add one of these secrets, although the file on disk loses it."""
    if any(has_value(staged, secret) and not has_value(committed, secret) for secret in secrets):
        file = format_path(identify_path(path))  # of a link, git has only the target's name
        yield (
            f"{file} is staged in git with its secrets in plaintext, so your next commit would include them; "
            f"unstage it with `git reset -- {quote_argument(file)}`"
        )
