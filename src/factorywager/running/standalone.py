"""`run --no-project`: the command gets only the secrets that its command line names."""

import os
from typing import TYPE_CHECKING

from factorywager.errors import AccessDeniedError, ArgumentValueError, NotFoundError
from factorywager.model.embedded_references import find_references as list_references
from factorywager.model.embedded_references import replace_references
from factorywager.model.settings import PREFIX, is_behind_broker

from .child_environment import ChildEnvironment
from .environment import build_environment, encode_name
from .plan import CommandInput, RunPlan
from .recording import OriginTracker
from .references import find_references, resolve_references

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from factorywager.cli.session import Session
    from factorywager.model.reference import Reference

    from .resources import RunResources


def build_standalone_plan(resources: RunResources, parent: Mapping[bytes, bytes], *, resolves_args: bool) -> RunPlan:
    """Resolve the references in the `--only` variables and, if asked, in the arguments.  No file is read.

    Args:
        parent: the variables that the caller passed; those that `run` recovered from an agent are only for the store.

    Raises:
        ArgumentValueError: one of the variables is not set.
        AccessDeniedError: an argument has a secret, and the caller runs behind the broker.
        NotFoundError: a secret is not stored.
    """
    session = resources.session
    request = resources.request
    variables = _find_variable_references(request.only, parent)

    # A secret in an argument has no variable, so it gets a label such as "argument secret 1" for messages and masks.
    program, *arguments = request.command
    mentioned = {reference for word in arguments for reference in list_references(word)} if resolves_args else set()
    labeled = {
        os.fsencode(f"argument secret {number}"): reference
        for number, reference in enumerate(sorted(mentioned, key=str), 1)
    }

    wanted = variables | labeled
    is_brokered = bool(wanted) and is_behind_broker()
    if mentioned and is_brokered:
        raise AccessDeniedError(
            f"{os.path.basename(program)} was not started under `fw agent run`: it takes a secret as an argument, "
            "which the agent could see with `ps`",
            hint="pass the secret in a variable instead, or start the agent without `fw agent run`",
        )

    secrets = _read_secrets(session, wanted)
    if mentioned:
        values = {reference: os.fsdecode(secrets[label]) for label, reference in labeled.items()}
        arguments = [replace_references(word, values) for word in arguments]

    # Gemini CLI passes an unset variable on as an empty one.
    blank = [name for name, value in parent.items() if not value and name.startswith(PREFIX.encode())]
    environment = build_environment(parent, {name: secrets[name] for name in variables}, blank)
    prepared = ChildEnvironment(environment, secrets, {})

    # An agent passes the output on to its model.
    masks_output = request.masks_output or is_brokered
    origins = OriginTracker(None, session.settings, None).find_origins(prepared)
    command_input = CommandInput([program, *arguments], prepared, files=(), origins=origins)
    return RunPlan(
        command_input,
        masks_output=masks_output,
        project=None,
        is_empty=False,
        dotenv_overrides={},
        warnings=(),
        advice=(),
    )


def _find_variable_references(names: Sequence[str], parent: Mapping[bytes, bytes]) -> dict[bytes, Reference]:
    """Return the references in the `--only` variables, all of which the caller must have set."""
    if unset := [name for name in names if encode_name(name) not in parent]:
        raise ArgumentValueError(
            f"variable not set: {', '.join(unset)}", hint="set it to a reference (fw://SERVICE/NAME), or remove --only"
        )
    return find_references({name: parent[name] for name in map(encode_name, names)}, "the environment")


def _read_secrets(session: Session, wanted: Mapping[bytes, Reference]) -> dict[bytes, bytes]:
    try:
        return session.run(resolve_references(session.operations, wanted))
    except NotFoundError as error:
        # If there is only one reference, it is the missing one.
        references = set(wanted.values())
        if len(references) == 1:
            error.hint = f"store it with `fw set {references.pop()}`"
        raise
