"""Say why a variable has no value that a host could get, and what to do about it."""

from typing import TYPE_CHECKING, Final

from factorywager.model.paths import format_path
from factorywager.project.deployment.pushed_copies import advise_on_lost_value, format_forget_command
from factorywager.project.deployment.variable_inputs import (
    collect_inputs,
    find_deciding_file,
    has_sample_line,
    is_built_by_line,
)
from factorywager.project.hints import HintBuilder, format_project_command

from .plan import PushStep

if TYPE_CHECKING:
    from collections.abc import Iterator

    from factorywager.project.deployment.local_values import LocalValue
    from factorywager.project.dotenv.layout import DotenvFile
    from factorywager.project.resolver import Resolver
    from factorywager.records.pushes import PushRecord

SCOPE_ADVICE: Final = "leave it out with --scope"


def explain_obstacle(resolver: Resolver, step: PushStep, local: LocalValue) -> str:
    """Return the detail of a skip with the reason ``lease``, ``dotenv`` or ``missing``."""
    if step.reason == "lease":
        cause = "a lease would expire on the host"
        advice = f"give this profile a lasting value, or {SCOPE_ADVICE}"
    elif step.reason == "dotenv":
        cause, advice = _explain_line(resolver, step.name, local)
    else:
        cause, advice = _explain_missing(resolver, step.name, local)
    return cause if step.is_excluded else f"{cause} ({advice})"


def explain_removal(
    resolver: Resolver, record: PushRecord, name: str, local: LocalValue | None, *, is_outside: bool
) -> str:
    """Return the detail of a skip with the reason ``removed``, which includes a secret outside the scope."""
    forget = format_forget_command(resolver, record, "--only", name)
    deletion = "delete it with --prune"
    if record.target.host == "command":
        deletion = f"delete it on the host, then run `{forget}`"
    elif is_outside:
        deletion += f", or leave it there with `{forget}`"
    if is_outside:
        return f"outside the scope {record.scope} ({deletion})"
    if advice := advise_on_lost_value(resolver, local):
        return f"no value here ({advice})"
    if local is None or name not in local.secrets:
        return f"removed here ({deletion})"
    store = format_project_command(resolver, "set", name)
    return f"no value here (store it with `{store}`; if you removed it on purpose, {deletion})"


def describe_empty_settings(resolver: Resolver, name: str) -> str:
    """Name the parts of a value whose lines are empty; nothing if there is none."""
    files = {part: find_deciding_file(resolver, part) for part in collect_inputs(resolver, name)}
    return "; ".join(
        f"{part} is empty in {file.format_location(part)}"
        for part, file in files.items()
        if file is not None and file.lines[part].is_empty
    )


def explain_undeclared(resolver: Resolver) -> Iterator[PushStep]:
    """Yield a skip for each line that stands for a stored secret which this manifest does not declare."""
    for layout in resolver.dotenv.layouts:
        for line in resolver.dotenv.list_undeclared(layout):
            file = layout.find_primary_file(line.name)
            assert file is not None
            advice = f"run `{_format_import(resolver, file)}`, or remove {file.format_location(line.name)}"
            detail = f"the manifest does not declare it ({advice})"
            yield PushStep(line.name, "skip", "dotenv", detail, is_excluded=True)


def _explain_line(resolver: Resolver, name: str, local: LocalValue) -> tuple[str, str]:
    for secret in local.secrets:
        subject = "it" if secret == name else secret
        if (file := resolver.dotenv.find_disabling_file(secret)) is not None:
            advice = f"remove one #, or {SCOPE_ADVICE}"
            return f"{subject} is commented out in {file.format_location(secret)}", advice
        if (file := find_deciding_file(resolver, secret)) is None:
            continue

        where = file.format_location(secret)
        if has_sample_line(resolver, secret):
            advice = f"remove that line, and store a value with `{format_project_command(resolver, 'set', secret)}`"
            return f"{subject} is empty or a sample in {where}", advice

        advice = f"move it with `{_format_import(resolver, file, '--only', secret)}`"
        services = [place.ref.service for place in local.places.get(secret, ()) if place.ref is not None]
        if any(resolver.manifest.select_service(service) == service for service in services):
            command = _format_import(resolver, file, "--only", secret, "--force")
            advice = f"remove that line to use the stored value; if the line is newer, store it with `{command}`"
        if file.mode is None and resolver.manifest.has_selected_profile:
            advice = f"give this profile its own with `{format_project_command(resolver, 'set', secret)}`"
        return f"{subject} is in plaintext in {where}", advice

    file = find_deciding_file(resolver, name)
    assert file is not None
    advice = (
        "write each part as ${NAME}, define it further up, and use no single quotes, backslashes or nested defaults"
    )
    return f"dotenv loaders differ on {file.format_location(name)}", advice


def _explain_missing(resolver: Resolver, name: str, local: LocalValue) -> tuple[str, str]:
    part = next(iter(local.unset), name)
    cause = (
        "it has no value in this profile" if part == name else f"it needs {part}, which has no value in this profile"
    )
    if part not in resolver.manifest.declarations:
        return cause, f"set {part} in the dotenv file"
    advice = f"run `{format_project_command(resolver, 'set', part)}`"
    if is_built_by_line(resolver, name):
        return cause, f"{advice}, or remove the line of {name}"
    if part != name:
        return cause, advice
    return cause, f"{advice}, or drop it with `{format_project_command(resolver, 'delete', name, '--undeclare')}`"


def _format_import(resolver: Resolver, file: DotenvFile, *arguments: str) -> str:
    return HintBuilder(resolver.settings).format_store_command("import", format_path(file.path), *arguments)
