"""Sync the project's secrets with a remote store: pull its changes and push yours.

Remotes are declared in the manifest as `[sync.NAME]`. A secret that changed on both sides is a conflict, and neither
side is modified. Deletions are synced only with `--prune`, or if the manifest allows them. An interrupted sync resumes
on the next run, and a sync can be undone for 30 days.

`--save` and `--check` change neither store. A saved plan contains no secret values, and `--plan` rejects it if either
side has changed since.
"""

from typing import TYPE_CHECKING, Any, cast

from factorywager.cli.options import CommonOptions, flag, option, parse_output_path
from factorywager.cli.results import Result
from factorywager.cli.session import Session
from factorywager.cli.times import parse_duration_option
from factorywager.errors import ArgumentValueError

from . import apply, plan, status, undo, watch

if TYPE_CHECKING:
    from .documents import SyncPlanned, SyncStatus, SyncUndone


class Options(apply.Options):
    save: str | None = option("--save", "FILE", "only write the plan to FILE", read=parse_output_path)
    check: bool = flag("--check", help="only exit with status 20 if the stores are out of sync")
    status: bool = flag("--status", help="list the remotes and when each was last synced")
    undo: bool = flag("--undo", help="undo the last sync on both sides")
    watch: bool = flag("--watch", help="keep pulling changes until you press Ctrl-C")
    push: bool = flag("--push", help="with --watch: also push local changes as they happen")
    every: int = option(
        "--every", "DURATION", "with --watch: how often to check (default: 5m)", read=parse_duration_option, default=300
    )

    def get_equivalent_command(self) -> str:
        modes = (name for name in ("status", "undo", "watch") if getattr(self, name))
        return f"sync {next(modes, 'plan' if self.check or self.save is not None else 'apply')}"


def run(session: Session, options: Options) -> Result[SyncPlanned | SyncUndone | list[SyncStatus]]:
    result: object
    match options.get_equivalent_command():
        case "sync status":
            result = status.run(session, _narrow_options(options, status.Options, "--status"))
        case "sync undo":
            result = undo.run(session, _narrow_options(options, undo.Options, "--undo"))
        case "sync watch":
            result = watch.run(session, _narrow_options(options, watch.Options, "--watch"))
        case "sync plan":
            result = plan.run(session, _narrow_options(options, plan.Options, "--check" if options.check else "--save"))
        case _:
            if given := options.to_arguments(["push", "every"]):
                raise ArgumentValueError(f"{given[0].partition('=')[0]} requires --watch")
            result = apply.run(session, options)
    return cast("Result[Any]", result)


def _narrow_options[O: CommonOptions](options: Options, options_class: type[O], mode: str) -> O:
    """Return the options of one mode, and reject those that it does not take."""
    names = [field.name for field in options_class.FIELDS]
    options.reject_other_options(mode, allowed=names)
    return options_class(**{name: getattr(options, name) for name in names})
