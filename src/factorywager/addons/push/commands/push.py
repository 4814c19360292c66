"""Send the project's secrets to GitHub Actions, Vercel, Cloudflare Workers, Fly.io or a command.

It runs the host's own CLI, with your login, and adds the arguments after `--` to each call. It shows a plan and asks
first. Values that the profile inherits, or that come from your shell, are sent only if you name them with `--only`.
Without HOST, it updates every host that you have pushed to before.

For another host, give a command that reads the value from standard input, with {name} for the secret's name:
`fw push command --profile production -- railway variable set "{name}" --stdin --skip-deploys`.

Exits with 22 if one of the profile's own secrets was skipped. With `--check`, exits with 20 if a host is out of date.
The Deploy guide is docs/guides/deploy.md.
"""

from contextlib import ExitStack, closing
from itertools import product
from typing import TYPE_CHECKING

from factorywager.addons.push.destinations import has_rival_writes
from factorywager.addons.push.hosts import HOSTS
from factorywager.addons.push.journal import doubt_rival_writes
from factorywager.addons.push.plan import PushRequest
from factorywager.addons.push.pushing import Push
from factorywager.addons.push.sending import lock_pushes, push_targets
from factorywager.cli.options import DryRunOptions, ScopedOptions, flag, option, optional, remaining, repeated
from factorywager.cli.project import current
from factorywager.cli.results import Result
from factorywager.cli.secrets.deleting import reject_empty_selection
from factorywager.cli.session import Session
from factorywager.cli.statuses import EXIT_FOUND, EXIT_NEEDS_ATTENTION
from factorywager.errors import ArgumentValueError, FactoryWagerError
from factorywager.project.deployment.pushed_copies import locate_records
from factorywager.records import keys
from factorywager.records.fingerprints import Fingerprints

from .targets import build_record, select_records

if TYPE_CHECKING:
    from collections.abc import Sequence

    from factorywager.project.resolver import Resolver
    from factorywager.records.pushes import PushRecord, PushRecords

    from .documents import Pushed, PushTargetShown


def _parse_host(text: str) -> str:
    if text not in HOSTS:
        raise ArgumentValueError(f"choose from: {', '.join(HOSTS)}")
    return text


class Options(DryRunOptions, ScopedOptions):
    EXCLUSIVE = (("check", "forget"), *product(("check", "forget"), ("force", "prune")))

    host: str | None = optional("HOST", f"{', '.join(HOSTS)} (default: all that you have pushed to)", read=_parse_host)
    arguments: tuple[str, ...] = remaining(
        "ARG", "after --: options for the host's CLI, or the command", may_be_empty=True
    )
    only: tuple[str, ...] = repeated("--only", "NAME", "push only this secret, even if it is inherited (repeatable)")
    environment: str | None = option("--environment", "NAME", "Vercel's environment (default: the profile's name)")
    check: bool = flag("--check", help="report whether the hosts are out of date")
    force: bool = flag("--force", help="overwrite secrets that were set or changed on the host")
    prune: bool = flag("--prune", help="delete secrets that you pushed and have since removed")
    forget: bool = flag("--forget", help="stop tracking a host, or with --only a secret; the host is not changed")
    yes: bool = flag("--yes", "-y", help="do not ask before pushing")


def run(session: Session, options: Options) -> Result[Pushed]:
    if options.prune:
        reject_empty_selection(options)
    resolver = current.resolver(session)
    records = session.run(locate_records(resolver))
    is_read_only = options.check or options.dry_run
    is_named = options.host is not None and not (options.check or options.forget)

    with ExitStack() as cleanup:
        if not is_read_only:
            cleanup.enter_context(closing(lock_pushes(session, records)))

        if is_named:
            targets = [build_record(session, options, resolver.project, records.read())]
        else:
            known = records.read_all() if options.forget else records.read()
            targets = select_records(session, options, resolver.project, known)
        request = PushRequest(
            options.only, force=options.force, prune=options.prune, is_named=is_named, is_read_only=is_read_only
        )
        pushes = [cleanup.enter_context(closing(Push(session, target, request))) for target in targets]

        errors: dict[Push, FactoryWagerError]
        if options.forget:
            _forget_targets(session, options, records, targets)
            errors = {}
        else:
            # A check or a dry run writes nothing, not even the key of the fingerprints.
            load_key = keys.find if is_read_only else keys.get_or_create
            key = session.run(load_key(session.operations)) or Fingerprints()
            cleanup.callback(key.wipe)

            # All targets are read before the first push, so that one prompt names every protected secret.
            errors = _read_targets(pushes, resolver, key)
            push_targets(session, records, pushes, errors, yes=options.yes)

    status = _choose_status(options, pushes)
    shown = [_describe_push(push, errors.get(push)) for push in pushes]
    # The command ends with the first error only, so say which of several targets have failed.
    if len(pushes) > 1:
        for push, failure in errors.items():
            session.output.note(f"{push.record.label} failed: {failure.message}")
    return Result(
        lambda: {"targets": shown, "dry_run": is_read_only}, status=status, failure=next(iter(errors.values()), None)
    )


def _read_targets(pushes: Sequence[Push], resolver: Resolver, key: Fingerprints) -> dict[Push, FactoryWagerError]:
    """Have each push read its values, and return the errors. One that fails does not stop the others."""
    errors = {}
    for push in pushes:
        try:
            push.read_values(resolver, key)
        except FactoryWagerError as error:
            errors[push] = error
    return errors


def _choose_status(options: Options, pushes: Sequence[Push]) -> int:
    outdated = [step for push in pushes for step in push.steps if step.is_outdated]
    if options.check:
        return EXIT_FOUND if outdated else 0
    return EXIT_NEEDS_ATTENTION if any(step.action == "skip" for step in outdated) else 0


def _forget_targets(session: Session, options: Options, records: PushRecords, targets: Sequence[PushRecord]) -> None:
    if options.host is None and not options.only:
        raise ArgumentValueError("--forget needs a host or --only", hint="run `fw push --check` to list the hosts")
    for name in options.only:
        if not any(name in record.deployed for record in targets):
            raise ArgumentValueError(f"{name} has not been pushed there", hint="run `fw push --check`")

    for record in targets:
        if options.only:
            names = [name for name in record.deployed if name in options.only]
            subject = f"{', '.join(names)} on {record.label}"
        else:
            names = list(record.deployed)
            subject = record.label

        if not options.dry_run:
            _forget_secrets(records, record, names)
        if names:
            verb = options.past_or_would("forgot", "forget").capitalize()
            session.output.note(f"{verb} {subject}. The host is unchanged.")


def _forget_secrets(records: PushRecords, record: PushRecord, names: Sequence[str]) -> None:
    # If staging and production went to the same command, the host may keep staging's values after staging is
    # forgotten. Production's record must then not claim that the host has production's.
    for other in records.read_all():
        if has_rival_writes(other, record):
            records.save(other._replace(secrets=doubt_rival_writes(other.secrets, record)))

    secrets = {name: pushed for name, pushed in record.secrets.items() if name not in names}
    skipped = {name: origin for name, origin in record.skipped.items() if name not in names}
    records.save(record._replace(secrets=secrets, skipped=skipped))


def _describe_push(push: Push, error: FactoryWagerError | None) -> PushTargetShown:
    target = push.record.target
    destination = push.record.destination
    return {
        "host": target.host,
        "profile": target.profiles[-1],
        "environment": target.environment or None,
        "folder": target.folder,
        "arguments": list(target.arguments),
        "destination": None if destination is None else destination.name,
        "secrets": [
            {
                "name": step.name,
                "action": step.action,
                "reason": step.reason,
                "detail": step.detail,
                "done": step.name in push.done,
            }
            for step in push.steps
        ],
        "error": None if error is None else error.message,
    }
