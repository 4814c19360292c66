"""The options and steps that `ssh` and `forward` share."""

import sys
from collections.abc import Callable, Sequence
from contextlib import closing

from factorywager.addons.forwarding.collect import (
    add_entry,
    add_variables,
    choose_variables,
    hold_back,
    list_stored,
    select_folders,
)
from factorywager.addons.forwarding.responder import Responder
from factorywager.addons.forwarding.snapshot import ForwardedSecrets
from factorywager.cli.entries import naming
from factorywager.cli.options import ScopedOptions, repeated
from factorywager.cli.project import current
from factorywager.cli.project.origin_warnings import report_origins
from factorywager.cli.session import Session
from factorywager.errors import ArgumentValueError, NotFoundError, PlatformError
from factorywager.model import Ref
from factorywager.model.ref import HELPERS_SERVICE, escape_text
from factorywager.operations.tool_credentials import find_login
from factorywager.project.dotenv.request import make_name_filter
from factorywager.project.inventory import Inventory
from factorywager.system.launch import NotStartedError
lazy from factorywager.system.libc import disable_core_dumps


class ForwardingOptions(ScopedOptions):
    only: tuple[str, ...] = repeated("--only", "NAME", "forward only this variable of the project (repeatable)")
    besides: tuple[str, ...] = repeated("--except", "NAME", "do not forward this variable (repeatable)")
    secret: tuple[str, ...] = repeated(
        "--secret",
        "NAME",
        "also forward this secret: a name, an fw:// reference, "
        "or credentials such as git:https://github.com (repeatable)",
    )


def check_usable(session: Session, options: ForwardingOptions) -> None:
    if sys.platform == "win32":
        raise PlatformError(
            f"`fw project {session.command}` needs Unix sockets, which Python lacks on Windows", hint="run it in WSL"
        )
    if options.json:
        raise ArgumentValueError(
            f"--json cannot be used with `fw project {session.command}`, which leaves standard output to the command",
            hint="remove --json",
        )


def serve_secrets(
    session: Session,
    options: ForwardingOptions,
    directory: str | None,
    program: Sequence[str],
    prepare: Callable[[str], Sequence[str]],
) -> int:
    """Read the secrets, serve them while a command runs, and return its exit status.

    Args:
        directory: see `SocketEndpoint`.
        program: the command line that a prompt names.
        prepare: gets the socket's path once it is ready, and returns the command.
    """
    assert sys.platform != "win32"
    from factorywager.addons.forwarding.endpoint import SocketEndpoint  # noqa: PLC0415 - not on Windows

    disable_core_dumps()
    with closing(SocketEndpoint(directory)) as endpoint, closing(ForwardedSecrets()) as snapshot:
        _read_secrets(session, options, program, snapshot)
        session.disable_prompts()
        session.unlocker.keys.clear()
        try:
            return endpoint.serve_during(prepare(endpoint.path), Responder(snapshot, session.operations).answer_request)
        except NotStartedError as error:
            session.output.write_error_text(str(error), error.hint)
            return error.status


def _read_secrets(
    session: Session, options: ForwardingOptions, program: Sequence[str], snapshot: ForwardedSecrets
) -> None:
    operations = session.operations
    entries = [_find_entry(session, name) for name in options.secret]
    session.allow_protected(entries, program=program)

    forwarded: list[str] = []
    held_back: list[str] = []
    if (inventory := current.find_inventory(session)) is not None:
        forwarded, held_back = _read_project(session, options, inventory, snapshot)
    elif not entries or options.only or options.besides or options.scope or options.profile:
        raise NotFoundError(
            "there is no factorywager.toml here, so there is no project to forward",
            hint="run this in a project's directory, or specify only single secrets with `--secret NAME`",
        )

    for ref in entries:
        session.run(add_entry(snapshot, operations, ref))
    session.run(list_stored(snapshot, operations, HELPERS_SERVICE))  # git must be able to go on to other helpers

    session.output.note(f"Forwarding {_join_names([*forwarded, *options.secret]) or 'no secrets'}.")
    if held_back:
        session.output.note(f"Not forwarded: {_join_names(held_back)}.")


def _read_project(
    session: Session, options: ForwardingOptions, inventory: Inventory, snapshot: ForwardedSecrets
) -> tuple[list[str], list[str]]:
    """Add the selected profile's values. Returns the variables that are forwarded, and those that are held back."""
    first = inventory.resolvers[0]
    only = options.only
    excluded = options.besides
    warn = session.output.warning

    _require_known_names(inventory, [*only, *excluded])
    for place in inventory.failures:
        if place.kind == "manifest":
            warn(f"cannot forward the secrets of {place.description}: {place.error}")

    names = choose_variables(first, options.scope, only, excluded, warn)
    is_allowed = make_name_filter(first.manifest, names, only, excluded, is_scoped=options.scope is not None)
    selected = select_folders(inventory, names, is_allowed, warn)
    session.allow_protected(
        ref for resolver, selected_names in selected.items() for ref in resolver.list_entries(selected_names)
    )

    forwarded = []
    for resolver, selected_names in selected.items():
        added = session.run(add_variables(snapshot, resolver, selected_names, None if resolver is first else warn))
        report_origins(session, resolver, added)
        forwarded += added
    return forwarded, hold_back(snapshot, inventory, selected)


def _require_known_names(inventory: Inventory, names: Sequence[str]) -> None:
    """Reject a variable that no profile or app of the project declares."""
    known = set()
    for resolver in inventory.resolvers:
        for declaration in resolver.manifest.declarations.values():
            known.add(declaration.variable)
            if declaration.file:
                known.add(declaration.file.variable)
    inventory.resolvers[0].check_names([name for name in names if name not in known])


def _join_names(names: Sequence[str]) -> str:
    return escape_text(", ".join(dict.fromkeys(names)))


def _find_entry(session: Session, name: str) -> Ref:
    return session.run(find_login(session.operations, name)) or naming.resolve_for_reading(session, name)
