"""How the audit commands present records and verdicts to people."""

import re
from typing import TYPE_CHECKING, Final

from factorywager.cli.entries.labels import label_service
from factorywager.cli.entries.naming import find_manifest, find_variable, match_name
from factorywager.cli.output import STDOUT, fit_line, format_sentence
from factorywager.cli.registry import get_display_name
from factorywager.model.operation import Verb
from factorywager.model.plurals import join_first
from factorywager.model.ref import is_reserved
from factorywager.system.terminal.width import terminal_width

if TYPE_CHECKING:
    from collections.abc import Iterable

    from factorywager.cli.session import Session
    from factorywager.middleware.audit.format.event import AuditEvent
    from factorywager.model import Ref

_LOOKUPS: Final = frozenset({Verb.EXISTS.name, Verb.LIST.name})
_MAX_INTERNAL_NAME_LENGTH: Final = 20  # characters
_WIDE: Final = 120  # columns from which a row has room for three names


def format_verdict_lines(clauses: Iterable[str]) -> list[str]:
    """Return the clauses as sentences that fit the terminal; one that starts with ``FILE:LINE:`` keeps its form."""
    return [
        fit_line(clause if re.match(r"\S+:\d+: ", clause) else format_sentence(clause), 2, STDOUT) for clause in clauses
    ]


def is_routine(event: AuditEvent) -> bool:
    """Whether a successful operation only looked up names, or was an audit command's read of the log's key."""
    return is_audit_key_read(event) or (not event.failed and event.record.op in _LOOKUPS)


def is_audit_key_read(event: AuditEvent) -> bool:
    """Whether an audit command successfully read the log's key.

    A record's reason decides nothing here, because any caller can set it with ``--reason``.
    """
    is_audit_command = str(event.record.members.get("by", "")).startswith("audit ")
    return is_audit_command and is_reserved(event.service) and event.record.op == Verb.GET.name and not event.failed


def label_program(event: AuditEvent) -> str:
    """Return the program with its command as help lists it; records keep the name under which it was released."""
    command = str(event.record.members.get("by", ""))
    return event.program.removesuffix(command) + get_display_name(command)


def label_reason(event: AuditEvent) -> str:
    """Return the reason of a record. Reads of a vault's key have the same one in every key mode."""
    return "the vault's key" if event.reason == "the key of a sealed vault" else event.reason


def label_entries(session: Session, event: AuditEvent, pattern: str | None = None) -> str:
    """Return the secrets under the names that the user knows, those that match the pattern first."""
    if not event.refs:
        return event.service

    refs = sorted(event.refs, key=lambda ref: pattern is not None and not match_name(session, pattern, ref))
    names = [_label_entry(session, event, ref) for ref in refs]
    text = join_first(names, 3 if terminal_width() >= _WIDE else 1)

    # The service is left out if each name includes its own, or if it is that of the current project.
    manifest = find_manifest(session)
    is_current_project = manifest is not None and event.service == manifest.service
    if not event.service or is_current_project:
        return text
    return f"{text} ({label_service(session, event.service)})"


def _label_entry(session: Session, event: AuditEvent, ref: Ref) -> str:
    if not event.service:
        return str(ref)

    # Most names in FactoryWager's own services are hashes, as wide as the terminal.
    name = find_variable(session, ref) or ref.name
    if is_reserved(event.service) and len(name) > _MAX_INTERNAL_NAME_LENGTH:
        return f"{name[:_MAX_INTERNAL_NAME_LENGTH]}..."
    return name
