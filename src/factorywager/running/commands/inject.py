"""Fill in a template with secrets and settings.

`{{ NAME }}` is replaced with a project variable or setting, and `{{ fw://SERVICE/NAME }}` with a stored secret.
`{{ NAME|percent }}` URL-encodes the value; the other filters are base64, json and shell. Write `{{{{` for a literal
`{{`.

The result is printed to standard output and ends with a newline. With `--output`, it is written as is to a file that
only you can read. Writing to a file tracked by git requires `--force`, because the next commit would publish the
secrets.

With a profile such as `production`, development's secrets count as missing. To use them, add `default`:
`--profile default,production`.
"""

import os
import sys
from contextlib import suppress
from typing import TYPE_CHECKING

from factorywager.cli.options import DryRunOptions, ScopedOptions, argument, flag, option, parse_output_path
from factorywager.cli.output import write
from factorywager.cli.project import current
from factorywager.cli.project.origin_warnings import report_origins
from factorywager.cli.results import Result
from factorywager.cli.session import Session
from factorywager.errors import ArgumentValueError, CorruptError, NotFoundError
from factorywager.flow import Deadline
from factorywager.model.plurals import format_count
from factorywager.running.template import TemplateError, TemplateSlot, parse_template, render_template
lazy from factorywager.formats.document import describe_encoding_error
lazy from factorywager.model.reference import is_reference
lazy from factorywager.model.reference import parse as parse_reference
lazy from factorywager.project.delivery import list_deliverable
lazy from factorywager.project.manifest.problem import suggest_similar
lazy from factorywager.project.outcome import reveal_and_wipe
lazy from factorywager.project.sources.bulk import read_references
lazy from factorywager.running.redirection import warn_of_emptied_input
lazy from factorywager.running.selection import collect_blanks
lazy from factorywager.system.files.leftovers import remove_leftovers
lazy from factorywager.system.files.modes import warn_unless_private
lazy from factorywager.system.files.reading import FileKind, read_user_file
lazy from factorywager.system.files.writing import check_can_write, write_atomically
lazy from factorywager.system.git import reject_tracked

lazy from .export_guards import check_injected

if TYPE_CHECKING:
    from .documents import Injected

_MAX_TEMPLATE_BYTES = 1 << 24  # bytes of a template


class Options(DryRunOptions, ScopedOptions):
    template: str = argument("TEMPLATE", "template file, or - for standard input")
    output: str | None = option(
        "--output", "FILE", "write to this file, with mode 0600", short="-o", read=parse_output_path
    )
    force: bool = flag("--force", help="print to a terminal, or overwrite a file tracked by git")


def run(session: Session, options: Options) -> Result[Injected]:
    if options.output is None and not options.dry_run and sys.stdout.isatty() and not options.force:
        raise ArgumentValueError(
            "this would print secrets to the terminal",
            hint="write to a file with --output, or add --force to print them anyway",
        )
    if options.output is not None:
        _reject_overwriting_template(options.template, options.output)
    if options.output is not None and not options.force:
        reject_tracked(options.output)

    parts = _read_template(options)
    slots = [part for part in parts if isinstance(part, TemplateSlot)]
    values = _resolve_values(session, options, slots)
    text = render_template(parts, values)

    if options.output is not None:
        if options.dry_run:
            check_can_write(options.output)
        else:
            with remove_leftovers(options.output):
                write_atomically(options.output, text.encode(), 0o600)
            warn_unless_private(options.output)

    shown = options.output is None and not options.dry_run

    def document() -> Injected:
        fields: Injected = {
            "template": options.template,
            "output": options.output,
            "values": sorted(values),
            "dry_run": options.dry_run,
        }
        return {**fields, "text": text} if shown else fields

    notes = []
    if not slots:
        notes.append(f"{options.template} has nothing to fill in; write {{{{ NAME }}}} where a value should go.")
    if shown:
        if not session.output.as_json:
            write(text.encode() + (b"\n" if text and not text.endswith("\n") else b""))  # `>> FILE` needs whole lines
        return Result(document, note=notes)
    count = format_count(len(values), "value")
    verb = options.past_or_would("filled in", "fill in").capitalize()
    done = f"{verb} {count} in {options.output or options.template}."
    return Result(document, note=[done, *notes])


def _reject_overwriting_template(template: str, output: str) -> None:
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


def _read_template(options: Options) -> list[str | TemplateSlot]:
    name = options.template if options.template != "-" else "standard input"
    raw = read_user_file(options.template, FileKind("a template", _MAX_TEMPLATE_BYTES), Deadline(options.timeout)).raw
    try:
        return parse_template(raw.decode())
    except UnicodeDecodeError:
        what, hint = describe_encoding_error(raw)
        raise CorruptError(f"{name}: {what}", hint=hint) from None
    except TemplateError as error:
        raise CorruptError(f"{name}:{error.line}:{error.column}: {error}") from None


def _resolve_values(session: Session, options: Options, slots: list[TemplateSlot]) -> dict[str, str]:
    variables = list(dict.fromkeys(slot.target for slot in slots if not is_reference(slot.target)))
    session.allow_protected()
    session.unlocker.expect_refs(
        lambda: [parse_reference(slot.target).ref for slot in slots if is_reference(slot.target)]
    )
    values = _resolve_variables(session, options, slots, variables) if variables else {}
    return values | _resolve_references(session, options, [slot for slot in slots if is_reference(slot.target)])


def _resolve_variables(
    session: Session, options: Options, slots: list[TemplateSlot], variables: list[str]
) -> dict[str, str]:
    manifest = current.project(session).manifest
    current.resolver(session).destination = "file"
    if not manifest.declarations.keys() >= {*variables}:  # the others are settings
        warn_of_emptied_input(current.resolver(session), session.output.warning)
    known = list_deliverable(manifest, "get", options.scope)
    known += current.resolver(session).list_settings() if options.scope is None else ()
    unknown = [slot for slot in slots if slot.target in variables and slot.target not in known]
    if unknown:
        where = "factorywager.toml" if options.scope is None else f"scope {options.scope} of factorywager.toml"
        withheld = {
            name: declaration
            for name, declaration in manifest.declarations.items()
            if not declaration.allows_delivery("get")
        }
        raise NotFoundError(
            "\n  ".join(
                f"{_format_position(options, slot)}: {slot.target} is not "
                + (
                    f"allowed in files (deliver = {declaration.delivery!r})"
                    if (declaration := withheld.get(slot.target))
                    else f"declared in {where}"
                )
                for slot in unknown
            ),
            hint=next(filter(None, (suggest_similar(slot.target, known) for slot in unknown)), None),
        )

    resolver = current.resolver(session)
    outcomes = session.run(resolver.read_variables(variables))
    resolver.require(outcomes)
    check_injected(session, resolver, outcomes, force=options.force)
    values = reveal_and_wipe(outcomes) | collect_blanks(resolver, outcomes)

    for slot in slots:
        if slot.target in variables and slot.target not in values:
            why = resolver.dotenv.explain_absence(slot.target)
            raise NotFoundError(
                f"{_format_position(options, slot)}: {slot.target} has no value{f'; {why}' if why else ''}"
            )
    report_origins(session, resolver, variables, outcomes.values())
    return values


def _resolve_references(session: Session, options: Options, slots: list[TemplateSlot]) -> dict[str, str]:
    wanted = {slot.target: parse_reference(slot.target) for slot in slots}
    answer = session.run(read_references(session.operations, wanted.values()))
    values = {}
    for slot in slots:
        reference = wanted[slot.target]
        if reference in answer.failures:
            raise answer.failures[reference]
        if reference not in answer.values:
            raise NotFoundError(
                f"{_format_position(options, slot)}: secret not found: {reference.ref}", store=session.store
            )
        values[slot.target] = answer.values[reference].reveal()
    return values


def _format_position(options: Options, slot: TemplateSlot) -> str:
    return f"{options.template}:{slot.line}:{slot.column}"
