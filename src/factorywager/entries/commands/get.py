"""Print a secret's value.

Nothing else is written to standard output, so `TOKEN=$(fw get NAME)` captures exactly the value. With `--copy`, the
value is copied to the clipboard instead, and cleared after 45 seconds unless you have copied something else.

If the secret is a password followed by fields such as `login:` or by an `otpauth://` URL, as in pass, `--copy` copies
only the first line. Use `--lines` to choose.

NAME can be a reference (`fw://[PROVIDER@]SERVICE/NAME[?version=NUMBER&field=/POINTER]`). If the stored value is itself
a reference, it is followed.

In a project, NAME can be any variable in the manifest, and you get the value that `fw run` would pass to your app. The
project's own secrets take precedence. If the project has no value, the service shared by all projects is used, and a
note tells you so.
"""

from __future__ import annotations

import os
from contextlib import closing
from typing import TYPE_CHECKING

from ...cli.options import CopyingOptions, argument, flag, option, version_number
from ...cli.results import Result
from ...cli.session import Session
from ...errors import NotFoundError
from ...model import Ref, Secret
from ...model.named_tuple import NamedTuple
from ...model.ref import entry_name
from ...model.reference import Reference, is_reference, parse
from ...model.settings import FORWARDED
from ...operations.follow import follow, read

if TYPE_CHECKING:
    from ...project.manifest.compiled import Declaration
    from ...project.resolver import Resolver
    from .documents import Copied, Value


class ValueOptions(CopyingOptions):
    """The options of commands that print one value."""

    IGNORED = (("copy", "no_newline"), ("clear", "no_newline"))

    no_newline: bool = flag("--no-newline", "-n", help="do not print a trailing newline")


class Options(ValueOptions):
    name: str = argument("NAME", "name of a secret or project variable, or an fw:// reference")
    version: int | None = option(
        "--version", "VERSION", "print a previous version, as numbered by `fw history`", read=version_number
    )
    lines: str | None = option(
        "--lines", "WHICH", "print or copy only the first line, or all lines", choices=("first", "all")
    )


class ReadValue(NamedTuple):
    """A value, and the entry that it belongs to.

    Attributes:
        source: the place from which the project has the value; ``None`` if it is the entry's.
    """

    ref: Ref
    secret: Secret
    source: str | None = None


def run(session: Session, options: Options) -> Result[Value | Copied]:
    found = find(session, options.name, options.version)
    if options.lines == "all" or not (options.lines or options.copies):
        return printed(session, found, options)
    from ..first_line import has_several_lines, is_pass_entry, take_first_line

    note = None
    if options.lines or is_pass_entry(found.secret):
        whole, found = found.secret, found._replace(secret=take_first_line(found.secret))
        whole.wipe()
        note = None if options.lines else "copied only the first line; use `--lines all` to copy everything"
    elif has_several_lines(found.secret):
        note = "copied several lines; use `--lines first` to copy only the first"
    result = printed(session, found, options)
    if note is not None:
        result.notes = (*result.notes, note)
    return result


def find(session: Session, name: str, version: int | None = None) -> ReadValue:
    """The value that a name, a reference or a project's variable means, or an earlier one.

    Raises:
        NotFoundError: there is none.
        ConflictError: it is a reference, and the references form a circle.
        CorruptError: it is a malformed reference.
    """
    session.allow_protected()
    reference = parse(name) if is_reference(name) else None
    if reference is None:
        session.tolerate_broken_manifest((name,))
    if reference is None and session.in_project:
        return _find_in_project(session, name, version)
    reference = reference or Reference(session.ref(name))
    try:
        return entry(session, reference, version)
    except NotFoundError as error:
        if (error.service, error.name) != reference.ref or reference.provider is not None:
            raise
        from ...project.naming import find_entry

        other = find_entry(session, name.partition("?")[0] if is_reference(name) else name)
        if other is None or other == reference.ref:
            raise
    return entry(session, reference._replace(ref=other), version)


def _find_in_project(session: Session, name: str, version: int | None) -> ReadValue:
    from ...project import current, naming

    own, declaration = naming.find_entry(session, name), naming.declared(session, name)
    missing = None
    if version is None and declaration is not None and declaration.delivery != "never":
        try:
            if own is None or not _is_delivered_as_stored(session, name, declaration, own):
                return _deliver(session, current.resolver(session), declaration, own)
        except NotFoundError as error:
            missing = error
    if own is not None:
        return entry(session, Reference(own), version)
    if version is None and declaration is None and (found := _find_undeclared(session, name)) is not None:
        return found
    if (shared := naming.find_shared(session, name)) is not None:
        return entry(session, Reference(shared), version)
    raise missing or session.operations.missing(session.ref(name))


def _is_delivered_as_stored(session: Session, name: str, declaration: Declaration, own: Ref) -> bool:
    """Whether to print a variable's entry without asking the resolver, which takes a tenth of the command's time."""
    from ...project.current import project

    manifest = project(session).manifest
    if not declaration.said.keys().isdisjoint(("line", "field", "encoding", "expand")):
        return name == declaration.said.get("name") != entry_name(declaration.variable)  # the whole entry is meant
    if session.options.store is not None and session.store != FORWARDED:
        return True
    kinds = [kind for link in declaration.chain if (kind := manifest.sources[link.source]["kind"]) != "env"]
    is_first = kinds[:1] == ["store"] and "team" not in kinds and manifest.is_entry_of(declaration, own.name)
    return is_first and session.store != FORWARDED


def _deliver(session: Session, resolver: Resolver, declaration: Declaration, own: Ref | None = None) -> ReadValue:
    """A variable's value, from wherever `run` would take it.

    Args:
        own: its entry, which is printed in place of the caller's variable, and if `run` would reject its value.

    Raises:
        NotFoundError: it has no value.
    """
    outcomes = session.run(resolver.resolve_all([declaration.variable]))
    outcome = outcomes[declaration.variable]
    is_callers = outcome.source is None or outcome.source.endswith(f"(${declaration.variable})")
    if own is not None and (is_callers or outcome.status == "invalid"):
        return entry(session, Reference(own))
    resolver.require(outcomes)
    if outcome.value is None:
        raise NotFoundError(
            f"the optional variable {declaration.variable} is not set",
            hint=f"run `fw set {declaration.variable}` to store a value",
        )
    return ReadValue(own or Ref(resolver.manifest.service, declaration.entry), outcome.value, outcome.source or "")


def _find_undeclared(session: Session, name: str) -> ReadValue | None:
    """A variable of a monorepo's app, or a setting that `import` left in the project's dotenv file."""
    from ...model.standard_names import variable_of
    from ...project import current, naming

    if (manifest := naming.find_manifest(session)) is None:
        return None
    variables = list(dict.fromkeys((name, variable_of(manifest.service, name))))
    for variable in variables:
        members = naming.list_members(session, variable)
        if len(members) > 1:
            folders = ", ".join(os.path.relpath(each.directory) for each in members)
            raise NotFoundError(f"{variable} has its own value in each of {folders}", hint="run this in one of them")
        for member in members:
            with closing(current.resolver_of(session, member)) as resolver:
                if (declaration := member.manifest.declarations[variable]).delivery != "never":
                    return _deliver(session, resolver, declaration)
    resolver = current.resolver(session)
    for outcome in session.run(resolver.read_settings(variables)).values():
        resolver.require({outcome.name: outcome})
        if outcome.value is not None:
            return ReadValue(Ref(manifest.service, name), outcome.value, outcome.source)
    return None


def entry(session: Session, reference: Reference, version: int | None = None) -> ReadValue:
    """The value of one entry, or an earlier one; raises what `find` raises."""
    if version is not None:
        reference = reference._replace(version=version)
    operations = session.operations
    return ReadValue(reference.ref, session.run(follow(operations, session.run(read(operations, reference)))))


def printed(session: Session, found: ReadValue, options: ValueOptions) -> Result[Value | Copied]:
    """A value as the options want it: printed, or on the clipboard."""
    ref, secret, source = found
    if options.copies:
        from .copying import copied

        return copied(session, ref, secret, options)

    def document() -> Value:
        made: Value = {"service": ref.service, "name": ref.name, "store": session.store, "value": secret.reveal()}
        if source is not None:
            made["source"] = source
        return made

    return Result(document, value=secret, newline=not options.no_newline)
