"""Show where a variable's value comes from.

Names the place that `fw run` takes the value from, which may be a line in `.env`, and the other places that hold one,
such as other profiles. Also lists the sources that were searched, the file and line that set each key of the
declaration, and which commands receive the variable. The value is never printed, prompted for or generated.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from ....formats.toml_writing import format_toml_value
from ....model.paths import format_path
from ....model.ref import escape_text
from ....project.inventory import take_inventory
from ....project.manifest.compiled import DELIVERIES
from ....project.outcome import ValueOutcome, wipe_outcomes
from ....project.requirement import describe_place
from ...options import ReadingOptions, argument, flag
from ...results import Result
from ...session import Session
from ...times import format_iso, format_iso_seconds
from .. import current
from ..due_dates import describe_due_dates

if TYPE_CHECKING:
    from ....middleware.audit.format.event import AuditEvent
    from ....project.dotenv.layout import DotenvLayout
    from ....project.manifest.compiled import Declaration, Manifest
    from ....project.resolver import Resolver
    from .documents import Explanation, LocationExplanation, SourceExplanation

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


def run(session: Session, options: Options) -> Result[Explanation]:
    manifest = current.project(session).manifest
    resolver = current.resolver(session)
    outcome = changed = last_read = None
    others: list[LocationExplanation] = []
    if settings := session.run(resolver.read_settings([options.name], callers_first=True)):
        wipe_outcomes(settings)
        outcome, others = settings[options.name], _list_files(resolver, settings[options.name])
    else:
        resolver.check_names([options.name])
    declaration = manifest.declarations[options.name] if outcome is None else outcome.declaration
    if outcome is None and not options.offline:
        last_read = _find_last_read(session, declaration)  # before this reads it
        found = session.run(resolver.predict_run([options.name]))
        wipe_outcomes(found)
        outcome = found[options.name]
        others = _list_other_locations(session, outcome)
        if manifest.dotenvs:
            from ....project.dotenv.hiding import find_hidden_values

            for line in session.run(find_hidden_values(resolver, [options.name])):
                session.output.warning(line.warning)
        info = session.run(resolver.find_info(outcome))
        changed = info and (info.modified or info.created)
    due = None if outcome is None else describe_due_dates(session, {options.name: outcome}).get(options.name)
    sources = _explain_sources(session, declaration, outcome)
    keys = [] if settings else _list_keys(manifest, declaration)
    scopes = [name for name, names in manifest.scopes.items() if options.name in names]
    commands = [
        name for name, command in manifest.commands.items() if _is_passed_to_command(manifest, declaration, command)
    ]
    document: Explanation = {
        "schema_version": 1,
        "name": options.name,
        "profiles": list(manifest.profiles),
        "declared": [] if settings else list(manifest.declared_at(options.name)),
        "keys": [
            {"key": key, "value": value, "place": places[-1] if places else None, "overrode": list(places[:-1])}
            for key, value, places in keys
        ],
        "links": sources,
        "others": others,
        "status": None if outcome is None else outcome.state,
        "source": None if outcome is None else outcome.source,
        "line": None if outcome is None else _find_line(resolver, outcome),
        "problem": None if outcome is None else outcome.problem,
        "due": due,
        "changed": format_iso(changed),
        "read": last_read and format_iso_seconds(last_read.record.time / 1e6),
        "read_by": last_read and f"{last_read.program} {last_read.purpose}".rstrip(),
        "delivery": declaration.delivery,
        "scopes": scopes,
        "commands": commands,
    }
    return Result(lambda: document, text="\n".join(map(escape_text, _format_explanation(document))))


def _find_line(resolver: Resolver, outcome: ValueOutcome) -> str | None:
    """The place of the dotenv line that decides on a variable, even if it is empty or commented out."""
    if not resolver.manifest.dotenvs:
        return None
    name, dotenv = outcome.name, resolver.dotenv
    if outcome.source is None:
        file = dotenv.find_disabling_file(name) or dotenv.find_overriding_file(name)
    else:
        file = next((each for layout in dotenv.layouts for each in layout.files if each.path == outcome.source), None)
    return None if file is None else file.format_location(name)


def _list_other_locations(session: Session, outcome: ValueOutcome) -> list[LocationExplanation]:
    """The places besides the one that `run` uses here."""
    resolver = current.resolver(session)
    inventory = session.run(take_inventory(resolver, [outcome.name]))
    inventory.close()
    others: list[LocationExplanation] = []
    for place in inventory.places:
        if (place.is_selected and place.is_used) or place.description == outcome.source:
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
    file = next(each for each in layout.files if each.path == path)
    return f"for the profile {file.mode}" if layout.is_unread(file) else "used if your dotenv loader prefers it"


def _find_last_read(session: Session, declaration: Declaration) -> AuditEvent | None:
    """The latest record of a read of the entry; ``None`` without one, or without an audit log."""
    from itertools import islice

    from ....errors import FactoryWagerError
    from ....model.operation import Verb
    from ...audit_log import read_latest_events

    destination = current.resolver(session).find_writable_store(declaration)
    refs = set() if destination is None else {(ref.service, ref.name) for ref in destination.list_refs(declaration)}
    reading = {verb.name for verb in Verb.ALL if verb.reads}
    try:
        for event, _ in islice(read_latest_events(session), _MAX_AUDIT_RECORDS):
            if event.record.op in reading and any((event.service, name) in refs for name in event.names):
                return event
    except FactoryWagerError:  # there is no log, or it cannot be read; `audit verify` says why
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
    return sorted(keys, key=lambda each: not each[2])


def _explain_sources(
    session: Session, declaration: Declaration, outcome: ValueOutcome | None
) -> list[SourceExplanation]:
    if declaration.compose is not None:
        return []
    places = current.resolver(session).describe_sources(declaration)
    tried = {} if outcome is None else {each.source: each.why for each in outcome.tried}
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
    lines = []
    if (status := document["status"]) is not None:
        source = f" {document['line'] or describe_place(document['source'] or '')}" if status == "resolved" else ""
        problem = (
            f": {document['problem']}"
            if document["problem"] and (status not in ("protected", "resolved") or not document["source"])
            else ""
        )
        is_sentence = status == "invalid" and document["source"] is not None
        state = "has no value" if status == "missing_optional" and problem else _STATUS_PHRASES[status]
        lines.append(f"{document['problem']}." if is_sentence else f"{name} {state}{source}{problem}.")
    if document["due"] is not None:
        lines.append(f"It {document['due']}.")
    if document["changed"] is not None:
        lines.append(f"Last changed on {document['changed'][:10]}.")
    if document["read"] is not None:
        lines.append(f"Last read on {document['read'][:10]} by {document['read_by']}.")
    if document["others"]:
        lines += ["", "Other values:"]
        lines += [f"  {describe_place(each['place'])}: {each['state']}" for each in document["others"]]
    if not document["declared"]:
        return [*lines, "", f"{name} is a setting: it is not declared in the manifest. Edit the file to change it."]
    if document["links"]:
        # For an imported secret, the environment comes first, wherever the chain has it.
        sources = sorted(document["links"], key=lambda each: each["state"] == _NOT_CHECKED)
        lines += ["", "Sources, in order:"]
        lines += [
            f"  {number}. {describe_place(each['place'])} {each['state']}" for number, each in enumerate(sources, 1)
        ]
    lines += ["", f"{name} is declared at {', '.join(document['declared'])}:"]
    for each in document["keys"]:
        overrides = f", overrides {', '.join(reversed(each['overrode']))}" if each["overrode"] else ""
        meaning = (
            f": {_KEY_DESCRIPTIONS[each['key']]}" if each["place"] is None and each["key"] in _KEY_DESCRIPTIONS else ""
        )
        lines.append(
            f"  {each['key']} = {format_toml_value(each['value'])}  ({each['place'] or 'default'}{meaning}{overrides})"
        )
    receivers = ", ".join(_RECEIVERS[level] for level in DELIVERIES[document["delivery"]])
    if not receivers:
        receivers = "`compose`, and `fw get` if the value is in your store"
    lines += ["", f"Profiles: {', '.join(document['profiles'])}"]
    lines.append(f'Available to: {receivers} (deliver = "{document["delivery"]}")')
    for label, names in (("Scopes", document["scopes"]), ("Commands", document["commands"])):
        if names:
            lines.append(f"{label}: {', '.join(names)}")
    return lines if lines[0] else lines[1:]
