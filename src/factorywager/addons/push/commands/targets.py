"""Turn the command line of `push` into targets: a new one, or those that earlier pushes recorded."""

import os
from typing import TYPE_CHECKING, Final

from factorywager.addons.push.destinations import NO_ARGUMENTS, format_label
from factorywager.addons.push.hosts import HOSTS
from factorywager.addons.push.hosts.command import NAME_PLACEHOLDER
from factorywager.addons.push.hosts.vercel import Vercel
from factorywager.detection.tokens import identify_token
from factorywager.errors import ArgumentValueError, NotFoundError
from factorywager.model.paths import identify_path, make_relative_path
from factorywager.project.manifest.compiled import DEFAULT_PROFILE
from factorywager.project.survey.scripts.modes import normalize_modes
from factorywager.records.pushes import PushRecord, PushTarget

if TYPE_CHECKING:
    from collections.abc import Sequence

    from factorywager.cli.session import Session
    from factorywager.project.project import Project

    from .push import Options

_TOKEN_OPTIONS: Final = ("--token", "--access-token", "-t")  # of vercel and fly


def build_record(session: Session, options: Options, project: Project, known: Sequence[PushRecord]) -> PushRecord:
    """Return the record of the target that the command line describes; an empty one if it is new."""
    host, profiles = str(options.host), tuple(project.manifest.profiles)
    _check_arguments(host, options.arguments)

    others = [name for name in project.profiles if name != DEFAULT_PROFILE]
    if not session.settings.profiles and (others or not options.only):
        advice = f"add --profile {' or '.join(others)}" if others else "name each secret with --only NAME"
        raise ArgumentValueError(
            "no profile is selected, so this would push your development values",
            hint=f"{advice}; or add --profile {DEFAULT_PROFILE} if those are the values that the host needs",
        )

    environment = options.environment or ""
    if host == "vercel" and not environment:
        environment = normalize_modes(profiles[-1:]).pop()
        if environment not in Vercel.ENVIRONMENTS:
            raise ArgumentValueError(
                "Vercel needs an environment", hint="add --environment production, preview or development"
            )
    elif environment and host != "vercel":
        raise ArgumentValueError(
            "--environment is only for Vercel", hint="put the CLI's own option after --, such as `-- --env staging`"
        )

    target = PushTarget(host, _get_folder(project), profiles, environment, options.arguments)
    label = format_label(target, HOSTS[host].title)
    new = PushRecord(target, label, project.root, scope=None, is_complete=False, secrets={})
    record = next((earlier for earlier in known if earlier.target == target), new)
    return record._replace(scope=options.scope or record.scope, is_complete=record.is_complete or not options.only)


def select_records(
    session: Session, options: Options, project: Project, known: Sequence[PushRecord]
) -> list[PushRecord]:
    """Return the recorded targets that match everything that the command line specifies."""
    if options.scope is not None:
        raise ArgumentValueError(
            "--scope is only for a push to one host", hint="remove it; each host keeps its earlier scope"
        )
    for record in known:
        if record.target.host not in HOSTS:
            raise ArgumentValueError(f"this version cannot push to {record.label}", hint="upgrade factorywager")

    matching = [
        record
        for record in known
        if options.host in (None, record.target.host)
        and options.environment in (None, record.target.environment)
        and options.arguments in ((), record.target.arguments or NO_ARGUMENTS)
        and (not session.settings.profiles or record.target.profiles == tuple(project.manifest.profiles))
        and (not options.only or any(name in record.deployed for name in options.only) or record.is_complete)
    ]
    if options.forget:
        matching = _narrow_to_folder(matching, project, is_exact=bool(options.arguments))

    if not matching:
        raise NotFoundError(
            "no earlier push matches these options" if known else "this project has not been pushed from this computer",
            hint=f"run `fw push HOST`, where HOST is one of: {', '.join(HOSTS)}",
        )
    return matching


def _get_folder(project: Project) -> str:
    return make_relative_path(identify_path(os.curdir), identify_path(project.root)).replace(os.sep, "/")


def _narrow_to_folder(records: list[PushRecord], project: Project, *, is_exact: bool) -> list[PushRecord]:
    """Return the targets of the current folder, or else of the current app. At the root, all unless ``is_exact``."""
    folder = _get_folder(project)
    if (is_exact or folder != ".") and (own := [record for record in records if record.target.folder == folder]):
        return own
    app = make_relative_path(identify_path(project.directory), identify_path(project.root)).replace(os.sep, "/")
    return [record for record in records if app == "." or f"{record.target.folder}/".startswith(f"{app}/")]


def _check_arguments(host: str, arguments: Sequence[str]) -> None:
    if "" in arguments and host != "cloudflare":  # to wrangler, `--env ""` is the top-level Worker
        raise ArgumentValueError("an argument after -- is empty", hint="check that each shell variable is set")

    if host == "command":
        if not any(NAME_PLACEHOLDER in word for word in arguments[1:]):
            raise ArgumentValueError(
                f"expected a command with {NAME_PLACEHOLDER} in its arguments, which reads a value from standard input",
                hint=f'example: fw push command -- railway variable set "{NAME_PLACEHOLDER}" --stdin --skip-deploys',
            )
    elif arguments and not arguments[0].startswith("-"):
        raise ArgumentValueError(
            "expected only options for the host's CLI after --",
            hint="select secrets with --only NAME, and a profile with --profile NAME",
        )

    options = _TOKEN_OPTIONS[:2] if host == "command" else _TOKEN_OPTIONS
    if any(word.partition("=")[0] in options or identify_token(word.rpartition("=")[2]) for word in arguments):
        raise ArgumentValueError(
            "the arguments contain a token, and would be saved in plaintext",
            hint="log in with the host's CLI, or put the token in its environment variable",
        )
