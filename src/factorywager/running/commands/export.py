"""Print the project's variables for a shell or another tool.

eval "$(fw export --secrets || echo exit 1)"    # in a script; exits on failure
fw export --secrets --format dotenv > /run/user/1000/app.env    # as a file

Secrets are printed only with `--secrets`, and to a terminal only with `--force` as well. Without `--secrets`, you get
just the variables that the manifest declares with `secret = false`, which may be none. `--unset` prints the commands
that remove the variables.

Settings that `fw import` left in .env, such as PORT, are included with `--secrets` in file formats such as dotenv and
json. The shell formats exclude them, because your app still reads them from .env.

`--format github` masks the secrets in the GitHub Actions log, then appends the variables to the GITHUB_ENV file.
`--format systemd-creds` encrypts the values for this machine and prints them as part of a systemd unit file.

`--all` exports the whole store to another password manager. `--format bitwarden`, `1password` and `keepass` write a
file to import there, and `--format pass` inserts the secrets using `pass`. If some secrets cannot be exported, they are
listed and the exit status is 22.
"""

from __future__ import annotations

import os
import sys
from collections.abc import Mapping
from typing import TYPE_CHECKING

from ...cli.options import ScopedOptions, file_to_write, flag, option, repeated
from ...cli.results import Result
from ...cli.session import Session
from ...errors import ArgumentValueError
from ...flow import Deadline
from ...project import current
from ..exports.kept_names import kept, left_out
from ..exports.managers import FORMS
from ..exports.registry import EXPORTS

if TYPE_CHECKING:
    from ...project.commands.documents import ExportedAll
    from ...project.dotenv.delivery import Delivery
    from ...project.manifest.compiled import Manifest
    from ...project.outcome import ValueOutcome

_GITHUB = "github"
_SYSTEMD = "systemd-creds"
_SETTINGS = ("NODE_OPTIONS", "TOX_OVERRIDE")  # of a delivery, and no secrets
_OF_PROJECTS = (*EXPORTS, _GITHUB, _SYSTEMD)
_FORMS = (*_OF_PROJECTS, *FORMS)


class Options(ScopedOptions):
    EXCLUSIVE = tuple(("all", name) for name in ("unset", "scope", "only", "besides"))
    IGNORED = (("all", "secrets"),)

    format: str = option("--format", "FORMAT", f"{', '.join(_FORMS)} (default: sh)", choices=_FORMS, default="sh")
    secrets: bool = flag("--secrets", help="include secrets")
    force: bool = flag("--force", help="print secrets even if the output is a terminal")
    unset: bool = flag("--unset", help="print the commands that remove the variables")
    only: tuple[str, ...] = repeated("--only", "NAME", "include only this variable (repeatable)")
    besides: tuple[str, ...] = repeated("--except", "NAME", "exclude this variable (repeatable)")
    all: bool = flag("--all", help="export the whole store to another password manager")
    output: str | None = option(
        "--output", "FILE", "with --all: write to this file, with mode 0600", short="-o", read=file_to_write
    )


def run(session: Session, options: Options) -> Result[dict[str, str] | ExportedAll]:
    from ...project.outcome import revealed

    if options.all:
        from .export_all import export_all

        return export_all(session, options)
    if options.format not in _OF_PROJECTS or options.output is not None:
        raise ArgumentValueError(
            f"{'--output' if options.output else f'--format {options.format}'} requires --all",
            hint="add --all to export the whole store",
        )
    manifest = current.project(session).manifest
    if options.unset:
        return _unset(session, options)
    session.allow_protected()
    delivery = _begin_delivery(session, options)
    chosen = outcomes(session, options, delivery)
    secret = [name for name in chosen if manifest.declarations[name].secret]
    note = ""
    if not options.secrets:
        chosen = {name: outcome for name, outcome in chosen.items() if name not in secret}
        if secret:
            noun, it = ("secret", "it") if len(secret) == 1 else ("secrets", "them")
            note = f"skipped {len(secret)} {noun}; add --secrets to include {it}"
    elif (secret or delivery or manifest.dotenvs) and not _may_print_secrets(options):
        raise ArgumentValueError(
            "this would print secrets to the terminal", hint="redirect the output, or add --force to print them anyway"
        )
    if options.format == _SYSTEMD:
        return Result(text=_to_systemd(chosen, Deadline(options.timeout)).removesuffix("\n"), note=note or ())
    # a file has no value for a variable
    values = revealed({name: each for name, each in chosen.items() if each.declaration.file is None})
    if delivery is not None:
        session.run(delivery.arrange(values))
        secret += [name for name, value in delivery.variables.items() if value and name not in (*values, *_SETTINGS)]
        if withheld := [name for name in values if name not in delivery.variables]:
            note = (
                f"skipped {', '.join(withheld)}, which your dotenv loader sets; use `--only NAME` to export the "
                f"stored value"
            )
        values = delivery.variables
    values |= _read_settings(session, options, values) if delivery is None else {}
    note = note or ("" if values else nothing(manifest))
    if options.format == _GITHUB:
        if refused := kept(_GITHUB, values):
            session.output.warning(left_out(refused, "the GitHub Actions runner"))
            values = {name: value for name, value in values.items() if name not in refused}
        return Result(text=_to_github(values, [name for name in secret if name in values]), note=note or ())
    form = EXPORTS[options.format]
    fitting, remarks = form.fitting(values)
    for remark in remarks:
        session.output.warning(remark)
    text = form.write(fitting)
    return Result(lambda: values, text=text.removesuffix("\n") if text else None, note=note or ())


def _may_print_secrets(options: Options) -> bool:
    return options.secrets and (options.force or options.format == _SYSTEMD or not sys.stdout.isatty())


def nothing(manifest: Manifest) -> str:
    """The note for an output without variables."""
    if manifest.declarations:
        return "no variable has a value to export; run `fw check` to see why"
    return "factorywager.toml declares no variables; run `fw add NAME` to declare one"


def _begin_delivery(session: Session, options: Options) -> Delivery | None:
    """For a shell or a CI job, imported secrets are delivered as `run` does it: a loader will run there."""
    from ...project.delivery import visible

    manifest = current.project(session).manifest
    is_environment = options.format == _GITHUB or (options.format in EXPORTS and EXPORTS[options.format].unset)
    if not (manifest.dotenvs or manifest.members) or not is_environment or not options.secrets or options.json:
        return None
    from ...project.dotenv.delivery import Delivery, Request, limit_names

    names = visible(manifest, "run", options.scope, options.only, options.besides)
    admits = limit_names(manifest, names, options.only, options.besides, is_scoped=options.scope is not None)
    request = Request(os.environ, session.output.warning, named=options.only, admits=admits, callers_first=False)
    return Delivery(current.resolver(session), request)


def _read_settings(session: Session, options: Options, secrets: Mapping[str, str]) -> dict[str, str]:
    """The settings that `import` left in the dotenv files.  Without them, the exported file could not replace these."""
    is_whole = options.secrets and not options.only and options.scope is None
    if not is_whole or options.format == _GITHUB or not current.project(session).manifest.dotenvs:
        return {}
    from ...project.dotenv.routing import Routing
    from ...project.dotenv.settings import read_settings

    resolver, found = current.resolver(session), dict[str, str]()
    routing = Routing((), {}, resolver.manifest.profiles, session.output.warning, session.output.warning)
    for layout in resolver.dotenv.layouts:
        routing.check_unresolved(layout, secrets)
        found |= read_settings(layout, {}, secrets, resolver.manifest.declarations)
    return found


def outcomes(session: Session, options: Options, delivery: Delivery | None = None) -> dict[str, ValueOutcome]:
    """The values that are delivered. Protected secrets that will not be printed stay locked.

    Raises:
        NotFoundError, CorruptError: values are missing or not valid.
        FactoryWagerError: the error of a source.
    """
    from ...project.delivery import deliverable, visible

    manifest = current.project(session).manifest
    names = visible(manifest, "run", options.scope, options.only, options.besides)
    resolver, unlock = current.resolver(session), _may_print_secrets(options)
    found = session.run(resolver.resolve_all(names, unlock=unlock))
    locked = {} if unlock else {name: each for name, each in found.items() if each.is_protected}
    if settings := [name for name, each in locked.items() if not each.declaration.secret]:
        found |= session.run(resolver.resolve_all(settings))
    locked = {name: each for name, each in locked.items() if name not in settings}
    found = {name: each for name, each in found.items() if name not in locked}
    resolver.require(found if delivery is None else delivery.excuse(found))
    return deliverable(manifest, found, "run", options.scope, options.only, options.besides) | locked


def _unset(session: Session, options: Options) -> Result[dict[str, str] | ExportedAll]:
    from ...project.delivery import visible

    unset = EXPORTS[options.format].unset if options.format in EXPORTS else None
    if unset is None:
        shells = ", ".join(name for name, each in EXPORTS.items() if each.unset is not None)
        raise ArgumentValueError(
            f"--unset is not supported with --format {options.format}", hint=f"use one of these formats: {shells}"
        )
    names = visible(current.project(session).manifest, "run", options.scope, options.only, options.besides)
    if not options.only and options.scope is None:
        from ...project.dotenv.lines import is_reference_variable

        names += filter(is_reference_variable, os.environ)
    own = kept(options.format, names)
    names = [name for name in names if name not in own]
    note = () if names or own else nothing(current.project(session).manifest)
    return Result(lambda: dict.fromkeys(names, ""), text=unset(names).removesuffix("\n") if names else None, note=note)


def _to_systemd(chosen: Mapping[str, ValueOutcome], deadline: Deadline) -> str:
    """A service reads every value as a file, also those that a command gets in its environment."""
    from ...project.manifest.delivered import end_in_file
    from ..systemd import drop_in

    values = {}
    for name, outcome in chosen.items():
        if outcome.value is not None:
            with outcome.value.lease() as view:
                values[name] = bytes(view) + (end_in_file(view) if outcome.declaration.file else b"")
    return drop_in(values, deadline)


def _to_github(values: Mapping[str, str], secret: list[str]) -> str | None:
    """Append to the job's file of variables; returns the commands that mask, which the runner reads from the output."""
    from ...transports.files.writing import append
    from ..exports import github

    path = os.environ.get("GITHUB_ENV")
    if not path:
        raise ArgumentValueError(
            "GITHUB_ENV is not set", hint="use --format github only in a step of a GitHub Actions job"
        )
    masked = {name: values[name] for name in secret}
    # the runner reads the commands before the step's other output; the file only when the step has ended
    append(path, github.variables(values, f"fw-{os.urandom(16).hex()}").encode())
    return github.masks(masked).removesuffix("\n") or None
