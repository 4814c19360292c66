"""Fill in a template with secrets and settings.

`{{ NAME }}` is replaced with a project variable or setting, and `{{ fw://SERVICE/NAME }}` with a stored secret.
`{{ NAME|percent }}` URL-encodes the value; the other filters are base64, json and shell. Write `{{{{` for a literal
`{{`.

The result is printed to standard output and ends with a newline. With `--output`, it is written as is to a file that
only you can read. Writing to a file tracked by git requires `--force`, because the next commit would publish the
secrets.
"""

from __future__ import annotations

import os
import sys
from contextlib import suppress
from typing import TYPE_CHECKING

from ...cli.options import RehearsedOptions, ScopedOptions, argument, file_to_write, flag, option
from ...cli.output import write
from ...cli.results import Result
from ...cli.session import Session
from ...errors import ArgumentValueError, CorruptError, NotFoundError
from ...flow import Deadline
from ...project import current
from ..template import Hole, TemplateError, filled, parse

if TYPE_CHECKING:
    from ...project.commands.documents import Injected

_LONGEST = 1 << 24  # bytes of a template


class Options(RehearsedOptions, ScopedOptions):
    template: str = argument("TEMPLATE", "template file, or - for standard input")
    output: str | None = option(
        "--output", "FILE", "write to this file, with mode 0600", short="-o", read=file_to_write
    )
    force: bool = flag("--force", help="print to a terminal, or overwrite a file tracked by git")


def run(session: Session, options: Options) -> Result[Injected]:
    if options.output is None and not options.dry_run and sys.stdout.isatty() and not options.force:
        raise ArgumentValueError(
            "this would print secrets to the terminal",
            hint="write to a file with --output, or add --force to print them anyway",
        )
    if options.output is not None:
        _refuse_template(options.template, options.output)
    if options.output is not None and not options.force:
        from ...transports.git import refuse_tracked

        refuse_tracked(options.output)
    parts = _parsed(options)
    holes = [part for part in parts if isinstance(part, Hole)]
    values = _values(session, options, holes)
    text = filled(parts, values)
    if options.output is not None:
        from ...transports.files.modes import warn_unless_private
        from ...transports.files.writing import rehearse_over, write_over

        if options.dry_run:
            rehearse_over(options.output)
        else:
            write_over(options.output, text.encode(), 0o600)
            warn_unless_private(options.output)
    shown = options.output is None and not options.dry_run

    def document() -> Injected:
        said: Injected = {
            "template": options.template,
            "output": options.output,
            "values": sorted(values),
            "dry_run": options.dry_run,
        }
        return {**said, "text": text} if shown else said

    notes = (
        [] if holes else [f"{options.template} has nothing to fill in; write {{{{ NAME }}}} where a value should go"]
    )
    if shown:
        if not session.output.as_json:
            write(text.encode() + (b"\n" if text and not text.endswith("\n") else b""))  # `>> FILE` needs whole lines
        return Result(document, note=notes)
    count = f"{len(values)} value{'' if len(values) == 1 else 's'}"
    done = f"{options.done('filled in', 'fill in')} {count} in {options.output or options.template}"
    return Result(document, note=[done, *notes])


def _refuse_template(template: str, output: str) -> None:
    """Check that the output is not the template itself.

    Raises:
        ArgumentValueError: the output would take the template's place, whose only copy it may be.
    """
    with suppress(OSError):
        source = os.fstat(0) if template == "-" else os.stat(template)  # a name, not a path to work on
        if os.path.samestat(source, os.stat(output)):
            raise ArgumentValueError(
                "the output file would overwrite the template", hint="choose a different file for --output"
            )


def _parsed(options: Options) -> list[str | Hole]:
    from ...transports.files.reading import FileKind, read_named

    name = options.template if options.template != "-" else "standard input"
    raw = read_named(options.template, FileKind("a template", _LONGEST), Deadline(options.timeout)).raw
    try:
        return parse(raw.decode())
    except UnicodeDecodeError:
        from ...formats.document import not_utf8

        what, hint = not_utf8(raw)
        raise CorruptError(f"{name}: {what}", hint=hint) from None
    except TemplateError as error:
        raise CorruptError(f"{name}:{error.line}:{error.column}: {error}") from None


def _values(session: Session, options: Options, holes: list[Hole]) -> dict[str, str]:
    from ...model.reference import is_reference
    from ...model.reference import parse as parse_reference

    variables = list(dict.fromkeys(hole.wanted for hole in holes if not is_reference(hole.wanted)))
    session.allow_protected()
    session.unlocker.announce(lambda: [parse_reference(hole.wanted).ref for hole in holes if is_reference(hole.wanted)])
    values = _declared(session, options, holes, variables) if variables else {}
    return values | _entries(session, options, [hole for hole in holes if is_reference(hole.wanted)])


def _declared(session: Session, options: Options, holes: list[Hole], variables: list[str]) -> dict[str, str]:
    from ...project.delivery import visible
    from ...project.manifest.problem import nearest
    from ...project.outcome import revealed
    from ..selection import collect_blanks

    manifest = current.project(session).manifest
    known = visible(manifest, "get", options.scope)
    known += current.resolver(session).list_settings() if options.scope is None else ()
    unknown = [hole for hole in holes if hole.wanted in variables and hole.wanted not in known]
    if unknown:
        where = "factorywager.toml" if options.scope is None else f"scope {options.scope} of factorywager.toml"
        withheld = {name: each for name, each in manifest.declarations.items() if not each.reaches("get")}
        raise NotFoundError(
            "\n  ".join(
                f"{_at(options, hole)}: {hole.wanted} is not "
                + (
                    f"allowed in files (deliver = {each.delivery!r})"
                    if (each := withheld.get(hole.wanted))
                    else f"declared in {where}"
                )
                for hole in unknown
            ),
            hint=next(filter(None, (nearest(hole.wanted, known) for hole in unknown)), None),
        )
    resolver = current.resolver(session)
    found = session.run(resolver.read_variables(variables))
    resolver.require(found)
    values = revealed(found) | collect_blanks(resolver, found)
    for hole in holes:
        if hole.wanted in variables and hole.wanted not in values:
            why = resolver.dotenv.explain_absence(hole.wanted)
            raise NotFoundError(f"{_at(options, hole)}: {hole.wanted} has no value{f'; {why}' if why else ''}")
    return values


def _entries(session: Session, options: Options, holes: list[Hole]) -> dict[str, str]:
    from ...model.reference import parse as parse_reference
    from ...project.sources.bulk import read_all

    wanted = {hole.wanted: parse_reference(hole.wanted) for hole in holes}
    answer = session.run(read_all(session.operations, wanted.values()))
    values = {}
    for hole in holes:
        reference = wanted[hole.wanted]
        if reference in answer.failures:
            raise answer.failures[reference]
        if reference not in answer.values:
            raise NotFoundError(f"{_at(options, hole)}: secret not found: {reference.ref}", store=session.store)
        values[hole.wanted] = answer.values[reference].reveal()
    return values


def _at(options: Options, hole: Hole) -> str:
    return f"{options.template}:{hole.line}:{hole.column}"
