"""Run `scan` as one of git's hooks, and install them.

The hooks stop only new copies of a value. Renaming a file or merging a branch adds none, but a squash merge does, and
so does a rename that git cannot recognize. All the history of a new branch is new if it is pushed to a URL instead of
a remote's name.
"""

import os
import sys
from pathlib import Path
from typing import TYPE_CHECKING, Any, Final

from factorywager.addons.scan import git_changes, hook
from factorywager.addons.scan.document import describe_places
from factorywager.cli.results import Result
from factorywager.errors import ArgumentValueError, NotFoundError
from factorywager.flow import Deadline
from factorywager.matching.vectorscan import load_engine
from factorywager.model.paths import make_relative_path
from factorywager.model.plurals import format_count
from factorywager.system.files.descriptor import FileErrors, read_into
from factorywager.system.files.reading import FileKind, read_user_file_flow

from .report import state_outcome, warn_of_keys_in_examples, warn_of_unsearched

if TYPE_CHECKING:
    from collections.abc import Sequence

    from factorywager.addons.scan.scan import ScanReport
    from factorywager.cli.session import Session

    from .scan import Options

# Options that a hook gets, beside --baseline.
FORWARDED_OPTIONS: Final = (
    "store",
    "service",
    "profile",
    "timeout",
    "unknown",
    "only",
    "excepted",
    "earlier",
    "protected",
    "exclude",
    "no_fwignore",
)

_MAX_INPUT_SIZE: Final = 16 << 20  # bytes of a message, or of a list of refs
_ACCEPT: Final = "If a value is not a secret, list its file in .fwignore, and commit that too."
_HINT: Final = "pass the commit message file, as git does for a commit-msg hook"
_MESSAGE: Final = FileKind("a commit message", _MAX_INPUT_SIZE, FileErrors(hints={NotFoundError: _HINT}), _HINT)


def install(session: Session, options: Options) -> Result[Any]:
    """Write the hooks, with the options of `FORWARDED_OPTIONS` that were chosen beside ``--install-hook``."""
    load_engine()  # without it, the hooks would fail at every commit
    done = session.run(hook.install(_arguments(options), dry_run=options.dry_run))
    names = ", ".join(Path(path).name for path in done.paths)
    verb = options.past_or_would("installed", "install").capitalize()
    notes = [f"{verb} git hooks that scan every commit and push ({names}) in {Path(done.paths[0]).parent}."]
    notes += [f"{path}: another hook exists and was not changed; {hint}" for path, hint in done.left]
    if done.shared is not None:
        notes.append(
            f"These hooks run in every repository that uses {done.shared}, because core.hooksPath is set to it."
        )
    return Result(lambda: {"hook": done.paths[0], "hooks": done.paths}, note=notes)


def _arguments(options: Options) -> list[str]:
    baseline = [] if options.baseline is None else [f"--baseline={_relative_to_work_tree(options.baseline)}"]
    return [*options.to_arguments(FORWARDED_OPTIONS), *baseline]


def _relative_to_work_tree(path: str) -> str:
    """Make a path inside the work tree relative to its root, where git runs hooks, so it works in every one."""
    absolute = Path(path).absolute()
    for top in absolute.parents:
        if (top / ".git").exists():
            return f"./{Path(make_relative_path(absolute, top)).as_posix()}"
    return str(absolute)


def read_stage(session: Session, options: Options) -> git_changes.GitChanges | None:
    """The changes that the hook searches; ``None`` for staged files.

    Raises:
        ArgumentValueError: git did not call it so.
        NotFoundError, AccessDeniedError, PlatformError, TooLongError, DeadlineError: it cannot be read.
    """
    if options.hook == "commit-msg":
        if len(options.paths) != 1:
            raise ArgumentValueError("expected the path of the commit message file", hint=_HINT)
        message = session.run(read_user_file_flow(options.paths[0], _MESSAGE, Deadline(options.timeout)))
        return git_changes.CommitMessage(message.raw)
    if options.hook == "pre-push":
        return _read_push(options.paths, Deadline(options.timeout))
    return None


def _read_push(paths: Sequence[str], deadline: Deadline) -> git_changes.PushedObjects:
    """The push as git describes it, or as pre-commit does, which keeps standard input (pre-commit.com, "pre-push")."""
    if "PRE_COMMIT" in os.environ:
        remote_ref, wanted = (os.environ.get(f"PRE_COMMIT_{name}_REF", "") for name in ("FROM", "TO"))
        remote = os.environ.get("PRE_COMMIT_REMOTE_NAME", "")
        return git_changes.PushedObjects(remote, [wanted or "HEAD"], [remote_ref] if remote_ref else [])

    raw, chunk = bytearray(), memoryview(bytearray(1 << 16))
    while not sys.stdin.isatty() and (size := read_into(0, chunk, deadline)) != 0:
        if size is None or len(raw) > _MAX_INPUT_SIZE:
            raise ArgumentValueError(
                "standard input was not closed",
                hint="pass the list of pushed refs on standard input, as git does (see githooks(5))",
            )
        raw += chunk[:size]

    if not raw.strip():  # nothing new is pushed, or another command of the hook has read the list
        return git_changes.PushedObjects(paths[0] if paths else "", ["HEAD"])
    return git_changes.parse_pre_push(paths[0] if paths else "", raw.decode("utf-8", "surrogateescape"))


def advise_next_step(stage: str) -> str:
    """What to do after a hook has found something."""
    if stage == "commit-msg":
        return "The commit was rejected. Commit again with a message that does not contain the value."
    if stage == "pre-push":
        return (
            "The push was rejected. Remove the values from the commits that have them, with `git commit --amend` or "
            f"`git rebase -i`, and push again. {_ACCEPT}"
        )
    return (
        "The commit was rejected. Remove the values from these files and `git add` them again, or unstage a file that "
        f"you added by mistake with `git reset -- FILE`. For a .env file, run `fw import`. {_ACCEPT}"
    )


def summarize(session: Session, report: ScanReport) -> str | None:
    """One line, since it is printed before every commit."""
    warn_of_unsearched(session, report)
    warn_of_keys_in_examples(session, report)
    if report.searched and report.has_no_secrets:
        session.output.warning(
            "nothing was checked because there are no secrets to search for; run `fw list --all` to see what is stored"
        )
        return None
    if report.searched.keys() == {"message"} and not report.findings and not report.skipped:
        return None  # the line about what is staged has just been printed

    details = [f"searched {describe_places(report.searched)}"]
    if report.skipped:
        details.append(f"{format_count(len(report.skipped), 'path')} skipped")
    details += [f"{format_count(count.files, 'file')} excluded by {count.by}" for count in report.excluded]
    chosen = ("configuration", "not asked for", "excepted")
    unsearched = len(
        {left.ref for left in report.left_out if left.why not in chosen and (left.is_secret or not left.is_replaced)}
    )
    if unsearched:
        details.append(f"{format_count(unsearched, 'secret')} skipped, see `fw scan --staged`")

    if report.unsearched and not report.findings:
        return "fw scan: Rejected, because the scan is incomplete. Fix the problem, or skip the hook with --no-verify."
    return f"fw scan: {state_outcome(report)} ({'; '.join(details)})."
