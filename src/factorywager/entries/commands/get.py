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

from typing import TYPE_CHECKING

from ...cli.options import CopyingOptions, argument, flag, option, version_number
from ...cli.results import Result
from ...cli.session import Session
from ...errors import NotFoundError
from ...model import Ref, Secret
from ...model.named_tuple import NamedTuple
from ...model.reference import Reference, is_reference, parse
from ...operations.follow import follow, read

if TYPE_CHECKING:
    from ...project.manifest.compiled import Declaration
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
    if is_reference(name):
        return entry(session, parse(name), version)
    session.tolerate_broken_manifest((name,))
    if not session.in_project:
        ref = session.ref(name)
        try:
            return entry(session, Reference(ref), version)
        except NotFoundError as error:
            if (error.service, error.name) != ref or version is not None:
                raise
    from ...project.naming import declared, existing, shared

    if (own := existing(session, name)) is not None:
        return read_own(session, name, own) if version is None else entry(session, Reference(own), version)
    declaration = declared(session, name)
    missing: NotFoundError | None = None
    if declaration is not None and declaration.delivery != "never" and version is None:
        try:
            return _delivered(session, declaration)
        except NotFoundError as error:
            missing = error
    if declaration is None and version is None and (setting := _find_setting(session, name)) is not None:
        return setting
    if (other := shared(session, name)) is not None:
        return entry(session, Reference(other), version)
    raise missing or session.operations.missing(session.ref(name))


def _find_setting(session: Session, name: str) -> ReadValue | None:
    """A setting that `import` left in the project's dotenv file, if every loader reads the same value."""
    from ...project import current

    manifest = current.manifest(session) if session.in_project else None
    if manifest is None or not manifest.dotenvs:
        return None
    from ...model.standard_names import variable_of
    from ...project.dotenv.values import Expander

    layout = current.resolver(session).dotenv.layouts[-1]
    variable = name if layout.find_home(name) else variable_of(manifest.service, name)
    home = layout.find_home(variable)
    if home is None or "$" in home.lines[variable].text or layout.find_rivals(variable, home):
        return None
    value = Expander(layout, {}, lambda _: None).read(variable)
    if not value or is_reference(value):
        return None
    return ReadValue(Ref(manifest.service, name), Secret(value), home.path)


def read_own(session: Session, name: str, own: Ref) -> ReadValue:
    """The value of a project's entry; the team's if the entry is an outdated copy, and the user has named no store."""
    if session.in_project and session.options.store != "team":
        from ...project.current import team_manifest

        if team_manifest(session) is not None:
            from ...project.team_changes import find_other_copies

            other = find_other_copies(session)
            ref = None if other is None or other.in_team else other.find_replacement(name)
            if ref is not None and session.options.store is None:
                return entry(session, Reference(ref, "team"))
    return entry(session, Reference(own))


def entry(session: Session, reference: Reference, version: int | None = None) -> ReadValue:
    """The value of one entry, or an earlier one; raises what `find` raises."""
    if version is not None:
        reference = reference._replace(version=version)
    operations = session.operations
    return ReadValue(reference.ref, session.run(follow(operations, session.run(read(operations, reference)))))


def _delivered(session: Session, declaration: Declaration) -> ReadValue:
    """The value of a project's variable that has no entry here, from wherever `run` would take it.

    Raises:
        NotFoundError: it has no value.
    """
    from ...project import current

    outcomes = session.run(current.resolver(session).resolve_all([declaration.variable]))
    current.resolver(session).require(outcomes)
    outcome = outcomes[declaration.variable]
    if outcome.value is None:
        raise NotFoundError(
            f"the optional variable {declaration.variable} is not set",
            hint=f"run `fw set {declaration.variable}` to store a value",
        )
    ref = Ref(current.project(session).manifest.service, declaration.entry)
    return ReadValue(ref, outcome.value, outcome.source or "")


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
