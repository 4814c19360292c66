"""Lets requests carry a variable's value, in programs that `run --broker` starts.

A request is a host, such as `api.example.com`, or more: `GET,POST api.example.com/repos/*/issues`.  Without one, it is
the API of the token's issuer, or the server in a URL of PostgreSQL or Redis.  The command shows the change of the
project's file, and asks you: it needs a terminal.  A project that you have allowed stays so.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from ...cli.options import ProjectOptions, RehearsedOptions, argument, optional
from ...cli.output import say, shown
from ...cli.results import Result
from ...cli.session import Session
from ...errors import ArgumentValueError, CanceledError, InteractionNotAllowedError
from ...model.fields import InvalidError
from ...model.shell import quote_argument
from ...project import current
from ...project.delivery import check_declared
from ...project.manifest.requests import AllowedRequest, parse
from ...project.trust import Trust
from ..database import Database, database_of
from ..rule_change import planned

if TYPE_CHECKING:
    from ...project.manifest.compiled import Declaration
    from .documents import RuleAdded


def _request(text: str) -> AllowedRequest:
    from ...detection.tokens import known

    if known(text) is not None:
        raise ArgumentValueError("there is a secret in it, and the project's file is committed")
    try:
        return parse(text)
    except InvalidError as error:
        raise ArgumentValueError(f"this {error}") from None


class Options(RehearsedOptions, ProjectOptions):
    name: str = argument("NAME", "the variable")
    request: AllowedRequest | None = optional("REQUEST", "the request that may carry its value", read=_request)


def run(session: Session, options: Options) -> Result[RuleAdded]:
    project = current.project(session)
    check_declared(project.manifest, [options.name])
    declaration = project.manifest.declarations[options.name]
    if not declaration.reaches("broker"):
        raise ArgumentValueError(
            f"{options.name} is not delivered to programs (deliver = {declaration.delivery!r}), nor in their requests",
            hint=f'write `deliver = "broker"` into the declaration of {options.name} if requests may carry it',
        )
    rule = options.request or _proposed(session, declaration)
    can = f"{options.name} can be used in {'these requests:' if rule.methods else 'requests to'} {rule}"
    if rule in declaration.requests:
        place = project.manifest.origin(options.name, "requests")[-1]
        allowed = Trust().is_allowed(project)
        return _result(options, rule, place.rsplit(":", 2)[0], allowed, [f"{place} has this rule already"], added=False)
    change = planned(project, options.name, str(rule))
    path = change.file.shown
    if options.dry_run:
        change.change.write(rehearse=True)
        notes = [*change.difference, "this would add the rule"]
        return _result(options, rule, path, Trust().is_allowed(project), notes, added=False)
    if not session.at_terminal:
        raise InteractionNotAllowedError(
            "a person has to read a rule before it counts, and there is no terminal to ask at",
            hint=f"run this in a terminal: factorywager rule add {options.name} {quote_argument(str(rule))}",
        )
    for line in change.difference:  # a part of the question, so `--quiet` does not hide it
        say(shown(line))
    if not session.prompts.confirm("add this?"):
        raise CanceledError("nothing was changed")
    allowed = change.write(session.settings.profiles)
    later = " once you have allowed this project: read its files, then run `fw allow`"
    return _result(options, rule, path, allowed, [can if allowed else can + later], added=True)


def _result(
    options: Options, rule: AllowedRequest, path: str, allowed: bool, notes: list[str], *, added: bool
) -> Result[RuleAdded]:
    return Result(
        lambda: {
            "name": options.name,
            "request": str(rule),
            "path": path,
            "added": added,
            "allowed": allowed,
            "dry_run": options.dry_run,
        },
        note=notes,
    )


def _proposed(session: Session, declaration: Declaration) -> AllowedRequest:
    """The API of the issuer that the type names, or else the variable; a person is asked for any other one."""
    from ...detection.tokens import APIS
    from ...project.kinds.registry import read

    kind, options = read(declaration.type)
    issuer = options.get("issuer") if kind.name == "token" else None
    for word in [issuer] if issuer else declaration.variable.lower().split("_"):
        if word in APIS:
            return parse(APIS[word])
    if database := _database(session, declaration.variable):
        return parse(database.request)
    if not session.at_terminal:
        raise ArgumentValueError(
            f"the API that takes {declaration.variable} is not known",
            hint=f"name it: factorywager rule add {declaration.variable} api.example.com",
        )
    return _request(session.prompts.line(f"requests that may carry {declaration.variable}, such as api.example.com"))


def _database(session: Session, variable: str) -> Database | None:
    """The database to which a variable's value leads."""
    outcome = session.run(current.resolver(session).resolve_all([variable]))[variable]
    if outcome.value is None:
        return None
    with outcome.value.bytes as view:
        found = database_of(bytes(view))
    outcome.value.wipe()
    return found
