"""Show where a variable's value comes from.

Names the place that `fw run` takes the value from, which may be a line in `.env`, and the other places that hold one,
such as other profiles. Also lists the sources that were searched, the file and line that set each key of the
declaration, and which commands receive the variable. The value is never printed, prompted for or generated.
"""

from typing import TYPE_CHECKING, Any, NamedTuple
lazy from itertools import islice

from factorywager.cli.options import ReadingOptions, argument, flag
from factorywager.cli.project import current
from factorywager.cli.project.due_dates import describe_due_dates
from factorywager.cli.results import Result
from factorywager.cli.session import Session
from factorywager.cli.times import format_iso, format_iso_seconds
from factorywager.formats.structured.toml_writing import format_toml_value
from factorywager.model.paths import format_path
from factorywager.model.ref import escape_text
from factorywager.project.inventory import take_inventory
from factorywager.project.manifest.compiled import DELIVERIES
from factorywager.project.outcome import ValueOutcome, wipe_outcomes
from factorywager.project.requirement import describe_place
lazy from factorywager.cli.audit_log import read_latest_events
lazy from factorywager.errors import FactoryWagerError
lazy from factorywager.model.operation import Verb
lazy from factorywager.project.dotenv.checks.hiding import find_hidden_values

if TYPE_CHECKING:
    from datetime import datetime

    from factorywager.middleware.audit.format.event import AuditEvent
    from factorywager.model import Info
    from factorywager.project.dotenv.layout import DotenvLayout
    from factorywager.project.manifest.compiled import Declaration, Manifest
    from factorywager.project.resolver import Resolver

    from .documents import Explanation, KeyExplanation, LocationExplanation, SourceExplanation

_HIDDEN = "(hidden because the variable is a secret)"
_NOT_CHECKED = "was not checked"
_MAX_AUDIT_RECORDS = 10_000  # of the audit log, the latest ones
_OMITTED_KEYS = ("profile", "absent")  # keys that are not about the value itself

_STATUS_PHRASES = {
    "resolved": "comes from",
    "defaulted": "uses its default value",
    "would_generate": "is missing",
    "would_ask": "is prompted for on every run",
    "would_lease": "is leased for each run",
    "missing_required": "is required but missing",
    "missing_optional": "is optional and not set",
    "invalid": "is invalid",
    "failed": "could not be read",
    "protected": "is protected, so its value was not read",
}
_KEY_DESCRIPTIONS = {
    "deliver": "which commands get the value",
    "chain": "the sources to search, until one has a value",
    "name": "the secret's name in the store",
}
_RECEIVERS = {"shell": "the shell hook", "run": "`fw run`", "broker": "`fw agent run`", "get": "`fw get`"}


class Options(ReadingOptions):
    name: str = argument("NAME", "name of the variable")
    offline: bool = flag("--offline", help="show the declaration only, without reading the value")


class _Lookup(NamedTuple):
    """What the search for a variable's value has found. The value itself is wiped.

    Attributes:
        outcome: ``None`` if nothing was searched, because of ``--offline``.
        others: the other places that have a value.
        is_setting: whether only a dotenv file sets the variable, and the manifest does not declare it.
    """

    declaration: Declaration
    outcome: ValueOutcome | None
    others: list[LocationExplanation]
    changed: datetime | None = None
    last_read: AuditEvent | None = None
    is_setting: bool = False


def run(session: Session, options: Options) -> Result[Explanation]:
    manifest = current.project(session).manifest
    lookup = _look_up_variable(session, manifest, options.name, is_offline=options.offline)
    document = _build_document(session, manifest, options.name, lookup)
    return Result(lambda: document, text="\n".join(map(escape_text, _format_explanation(document))))


def _look_up_variable(session: Session, manifest: Manifest, name: str, *, is_offline: bool) -> _Lookup:
    resolver = current.resolver(session)
    if settings := session.run(resolver.read_settings([name], callers_first=True)):
        wipe_outcomes(settings)
        setting = settings[name]
        return _Lookup(setting.declaration, setting, _list_files(resolver, setting), is_setting=True)

    resolver.check_names([name])
    declaration = manifest.declarations[name]
    if is_offline:
        return _Lookup(declaration, outcome=None, others=[])

    # The audit log comes first, or the last read would be this command's own.
    last_read = _find_last_read(session, declaration)
    outcomes = session.run(resolver.predict_run([name]))
    wipe_outcomes(outcomes)
    outcome = outcomes[name]
    info = session.run(resolver.find_info(outcome))
    others = _list_other_locations(session, outcome, info)

    if manifest.dotenvs:
        for line in session.run(find_hidden_values(resolver, [name])):
            session.output.warning(line.warning)

    changed = info and (info.modified or info.created)
    return _Lookup(declaration, outcome, others, changed, last_read)


def _build_document(session: Session, manifest: Manifest, name: str, lookup: _Lookup) -> Explanation:
    declaration, outcome, last_read = lookup.declaration, lookup.outcome, lookup.last_read
    due = None if outcome is None else describe_due_dates(session, {name: outcome}).get(name)
    sources = _explain_sources(session, declaration, outcome)
    keys = [] if lookup.is_setting else _list_keys(manifest, declaration)
    commands = [
        title for title, table in manifest.commands.items() if _is_passed_to_command(manifest, declaration, table)
    ]

    return {
        "schema_version": 1,
        "name": name,
        "profiles": list(manifest.profiles),
        "declared": [] if lookup.is_setting else list(manifest.declared_at(name)),
        "keys": [
            {"key": key, "value": value, "place": places[-1] if places else None, "overrode": list(places[:-1])}
            for key, value, places in keys
        ],
        "links": sources,
        "others": lookup.others,
        "status": None if outcome is None else outcome.state,
        "source": None if outcome is None else outcome.source,
        "line": None if outcome is None else _find_line(current.resolver(session), outcome),
        "problem": None if outcome is None else outcome.problem,
        "due": due,
        "changed": format_iso(lookup.changed),
        "read": last_read and format_iso_seconds(last_read.record.time / 1e6),
        "read_by": last_read and f"{last_read.program} {last_read.purpose}".rstrip(),
        "delivery": declaration.delivery,
        "scopes": [scope for scope, names in manifest.scopes.items() if name in names],
        "commands": commands,
    }


def _find_line(resolver: Resolver, outcome: ValueOutcome) -> str | None:
    """The place of the dotenv line that decides on a variable, even if it is empty or commented out."""
    if not resolver.manifest.dotenvs:
        return None
    name, dotenv = outcome.name, resolver.dotenv
    if outcome.source is None:
        file = dotenv.find_disabling_file(name) or dotenv.find_overriding_file(name)
    else:
        file = next(
            (
                dotenv_file
                for layout in dotenv.layouts
                for dotenv_file in layout.files
                if dotenv_file.path == outcome.source
            ),
            None,
        )
    return None if file is None else file.format_location(name)


def _list_other_locations(session: Session, outcome: ValueOutcome, info: Info | None) -> list[LocationExplanation]:
    """The places besides the one that `run` uses here, whose entry has this `info`."""
    resolver = current.resolver(session)
    inventory = session.run(take_inventory(resolver, [outcome.name]))
    inventory.close()

    others: list[LocationExplanation] = []
    for place in inventory.places:
        if (place.is_selected and place.is_used) or place.description == outcome.source:
            continue
        # The inventory compares no values, so it prefers the team's newer entry to an equal copy.
        if info is not None and place.info == info:
            continue
        folder, profile = place.resolver.project.directory, place.resolver.manifest.profiles[-1]
        states = [
            *(["not used here"] if place.is_selected and place.kind != "dotenv" else []),
            *(
                [_describe_file(resolver.dotenv.layout_by_variable[outcome.name], outcome.name, place.description)]
                if place.is_selected and place.kind == "dotenv"
                else []
            ),
            *([f"for {format_path(folder)}"] if folder != resolver.project.directory else []),
            *([f"for the profile {profile}"] if profile not in resolver.manifest.profiles else []),
            *(["protected"] if place.is_protected else []),
            *([f"could not be checked: {place.error}"] if place.error else []),
        ]
        others.append({"place": place.description, "state": ", ".join(states)})
    return others


def _list_files(resolver: Resolver, setting: ValueOutcome) -> list[LocationExplanation]:
    """The dotenv files that set a setting, besides its source."""
    layout = resolver.dotenv.settings[setting.name]
    paths = [file.path for file in layout.find_other_files(setting.name, None) if file.path != setting.source]
    return [{"place": path, "state": _describe_file(layout, setting.name, path)} for path in paths]


def _describe_file(layout: DotenvLayout, name: str, path: str) -> str:
    """When a program gets the value of a dotenv file that is not the variable's source."""
    if layout.is_set_by_profile(name):
        return "overridden by the profile"
    file = next(dotenv_file for dotenv_file in layout.files if dotenv_file.path == path)
    is_profile = file.mode is not None and layout.is_unread(file)
    return f"for the profile {file.mode}" if is_profile else "used if your dotenv loader prefers it"


def _find_last_read(session: Session, declaration: Declaration) -> AuditEvent | None:
    """The latest record of a read of the entry; ``None`` without one, or without an audit log."""
    destination = current.resolver(session).find_writable_store(declaration)
    refs = set() if destination is None else {(ref.service, ref.name) for ref in destination.list_refs(declaration)}
    reading = {verb.name for verb in Verb.ALL if verb.reads}
    try:
        for event, _ in islice(read_latest_events(session), _MAX_AUDIT_RECORDS):
            if event.record.op in reading and any((event.service, name) in refs for name in event.names):
                return event
    except FactoryWagerError:  # there is no log, or it cannot be read; `audit verify` gives the reason
        return None
    return None


def _list_keys(manifest: Manifest, declaration: Declaration) -> list[tuple[str, Any, list[str]]]:
    """Each key with its value and the places that set it; defaults come last."""
    keys = [
        (
            key,
            _HIDDEN if key == "default" and declaration.secret else value,
            list(manifest.origin(declaration.variable, key)),
        )
        for key, value in declaration.table.items()
        if key not in _OMITTED_KEYS
    ]
    if "name" not in declaration.table and declaration.foreign_entry is None and declaration.compose is None:
        keys.append(("name", declaration.entry, []))
    return sorted(keys, key=lambda row: not row[2])


def _explain_sources(
    session: Session, declaration: Declaration, outcome: ValueOutcome | None
) -> list[SourceExplanation]:
    if declaration.compose is not None:
        return []
    places = current.resolver(session).describe_sources(declaration)
    tried = {} if outcome is None else {attempt.source: attempt.why for attempt in outcome.tried}

    sources: list[SourceExplanation] = []
    ended = False
    for source, place in zip(declaration.chain, places, strict=True):
        if outcome is None:
            state = "would be checked"
        elif place in tried:
            state = tried[place]
        elif not ended and place == outcome.source:
            ended = True
            state = {"invalid": "has an invalid value", "failed": "failed", "protected": "has a protected value"}.get(
                outcome.state, "has the value"
            )
        else:
            state = _NOT_CHECKED

        sources.append(
            {"source": source.source, "place": place, "state": state, "goes_on": source.continues_on_failure}
        )
    return sources


def _is_passed_to_command(manifest: Manifest, declaration: Declaration, command: Any) -> bool:
    scope = command.get("scope")
    in_scope = scope is None or declaration.variable in manifest.scopes.get(scope, ())
    return in_scope and declaration.allows_delivery("run")


def _format_explanation(document: Explanation) -> list[str]:
    name = document["name"]
    lines = _format_summary(document)

    if document["others"]:
        lines += ["", "Other values:"]
        for other in document["others"]:
            lines.append(f"  {describe_place(other['place'])}: {other['state']}")

    if not document["declared"]:
        return [*lines, "", f"{name} is a setting: it is not declared in the manifest. Edit the file to change it."]

    if document["links"]:
        # For an imported secret, the environment comes first, wherever the chain has it.
        sources = sorted(document["links"], key=lambda source: source["state"] == _NOT_CHECKED)
        lines += ["", "Sources, in order:"]
        for number, source in enumerate(sources, 1):
            lines.append(f"  {number}. {describe_place(source['place'])} {source['state']}")

    lines += ["", f"{name} is declared at {', '.join(document['declared'])}:"]
    lines += map(_format_key, document["keys"])
    lines += ["", *_format_availability(document)]

    # With --offline there is no summary, so the text would start with a blank line.
    return lines if lines[0] else lines[1:]


def _format_summary(document: Explanation) -> list[str]:
    lines = []
    if document["status"] is not None:
        lines.append(_format_status(document, document["status"]))
    if document["due"] is not None:
        lines.append(f"It {document['due']}.")
    if document["changed"] is not None:
        lines.append(f"Last changed on {document['changed'][:10]}.")
    if document["read"] is not None:
        lines.append(f"Last read on {document['read'][:10]} by {document['read_by']}.")
    return lines


def _format_status(document: Explanation, status: str) -> str:
    """Return a sentence such as ``PORT comes from .env:3.``"""
    name, source, problem = document["name"], document["source"], document["problem"]

    # This problem is a whole sentence already: "PORT in .env must be an integer".
    if status == "invalid" and source is not None:
        return f"{problem}."
    if status == "missing_optional" and problem:
        return f"{name} has no value: {problem}."

    sentence = f"{name} {_STATUS_PHRASES[status]}"
    if status == "resolved":
        place = document["line"] or describe_place(source or "")
        sentence += f" {place}"

    is_found = status in ("protected", "resolved") and source
    if problem and not is_found:
        sentence += f": {problem}"
    return f"{sentence}."


def _format_key(key: KeyExplanation) -> str:
    """Return a line such as ``required = false  (factorywager.toml:9, overrides factorywager.toml:4)``."""
    name = key["key"]
    origin = key["place"] or "default"
    if key["place"] is None and name in _KEY_DESCRIPTIONS:
        origin += f": {_KEY_DESCRIPTIONS[name]}"
    if key["overrode"]:
        origin += f", overrides {', '.join(reversed(key['overrode']))}"
    return f"  {name} = {format_toml_value(key['value'])}  ({origin})"


def _format_availability(document: Explanation) -> list[str]:
    receivers = ", ".join(_RECEIVERS[level] for level in DELIVERIES[document["delivery"]])
    if not receivers:
        receivers = "`compose`, and `fw get` if the value is in your store"

    lines = [
        f"Profiles: {', '.join(document['profiles'])}",
        f'Available to: {receivers} (deliver = "{document["delivery"]}")',
    ]
    if document["scopes"]:
        lines.append(f"Scopes: {', '.join(document['scopes'])}")
    if document["commands"]:
        lines.append(f"Commands: {', '.join(document['commands'])}")
    return lines
