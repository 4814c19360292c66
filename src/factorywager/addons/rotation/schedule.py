"""The rotations that a manifest requires: how each secret is rotated, when it is due, and which need attention."""

from collections.abc import Callable, Iterable, Sequence
from datetime import datetime
from typing import TYPE_CHECKING, Final, NamedTuple

from factorywager.errors import AccessDeniedError, NotFoundError
from factorywager.flow import Flow
from factorywager.formats.document import join_key_path
from factorywager.model import Ref
from factorywager.model.reference import format_reference
from factorywager.project.hints import format_project_command
from factorywager.project.manifest.policy import DueDate, has_policy, is_within_window, parse_seconds
from factorywager.project.outcome import ValueStatus, wipe_outcomes

from .drivers import DRIVERS
from .rotations import RotationTask

if TYPE_CHECKING:
    from factorywager.operations.leaks import Leak
    from factorywager.project.manifest.compiled import Declaration
    from factorywager.project.resolver import Resolver

_LOCAL_DRIVERS: Final = frozenset({"generated"})  # the value goes nowhere but into the store

_WHOLE_ENTRY_DRIVERS: Final = frozenset({"ssh", "jwks"})  # whose drivers replace a key that is all of an entry

_INHERITED: Final = "the value is inherited from another profile"


class ScheduledRotation(NamedTuple):
    """The rotation policy and due date of one of a project's secrets.

    Attributes:
        variable: its declaration.
        ref: the entry that has it.
        task: how it is rotated; ``None`` if the file names no driver.
        due: the first date at which it is due; ``None`` without a policy, or without a date to count from.
        person: why it needs a person, as a clause; ``None`` if it does not.
        window: when it may be rotated, if that is limited.
        is_inherited, is_untrusted: the reasons for which not even a person can rotate it now.
        app: the folder of its app, as messages show it, if that is below the command's folder.
    """

    variable: str
    ref: Ref
    task: RotationTask | None
    due: DueDate | None
    person: str | None
    window: str | None
    is_inherited: bool = False
    is_untrusted: bool = False
    app: str | None = None

    @property
    def label(self) -> str:
        """Its name for the user: ``API_KEY``, or ``apps/web: API_KEY``."""
        return self.variable if self.app is None else f"{self.app}: {self.variable}"

    def require_task(self, resolver: Resolver) -> RotationTask | None:
        """Return the task, for a user who asks for the rotation now.

        Raises:
            AccessDeniedError: the project has to be allowed first.
            NotFoundError: the selected profile has no value of its own.
        """
        if self.is_inherited:
            command = format_project_command(resolver, "set", self.variable)
            raise NotFoundError(
                f"{self.variable} was not rotated: {_INHERITED}",
                hint=f"select the profile that owns {format_reference(self.ref, None)}, or run `{command}` to give "
                "this profile its own value",
            )
        if self.is_untrusted:
            raise AccessDeniedError(
                "this project is not trusted yet, and its manifest decides which server receives the new value",
                hint=f"review factorywager.toml, then run `{format_project_command(resolver, 'allow')}`",
            )
        return self.task

    def is_due(self, now: datetime) -> bool:
        """Whether it should be rotated now.

        Args:
            now: aware, in the time zone of the window.
        """
        return (
            self.due is not None and self.due.at <= now and (self.window is None or is_within_window(self.window, now))
        )


def plan_rotations(
    resolver: Resolver,
    allowed: Callable[[], bool],
    names: Sequence[str] | None = None,
    leaks: Iterable[Leak] = (),
) -> Flow[list[ScheduledRotation]]:
    """The values that are in the store in use, and have a policy or a driver.

    Args:
        allowed: whether the user has allowed the project: its files would decide which server gets a new password.
        names: the variables; ``None`` for all.
        leaks: values that others may have seen: due at once if the project requires that, whatever the time of day.

    Raises:
        ArgumentValueError: a name is not declared.
    """
    outcomes = yield from resolver.resolve_all(names)
    # A value that breaks a rule can be replaced too, such as a token that has expired.
    present = {
        name: outcome
        for name, outcome in outcomes.items()
        if outcome.is_present or outcome.status is ValueStatus.INVALID
    }
    wipe_outcomes(outcomes)

    dates = yield from resolver.find_due_dates(present)
    leaked = {leak.ref: leak for leak in leaks if leak.is_current}
    plans = []
    for name, outcome in present.items():
        declaration = outcome.declaration
        ref = (
            (yield from _find_entry(resolver, declaration)) if is_scheduled(declaration) or names is not None else None
        )
        if ref is None:
            continue

        planned = plan_entry(resolver, declaration, ref, allowed)._replace(due=dates.get(name))
        task = planned.task
        if declaration.on_leak == "due" and ref in leaked:
            due = DueDate("on_leak", leaked[ref].found, f"the value may have leaked ({leaked[ref].where})")
            planned = planned._replace(due=due, task=task and task._replace(leaked=True), window=None)
        plans.append(planned)
    return plans


def is_scheduled(declaration: Declaration) -> bool:
    """Whether a variable has a policy or a driver."""
    return declaration.rotate is not None or declaration.on_leak == "due" or has_policy(declaration)


def plan_entry(
    resolver: Resolver, declaration: Declaration, ref: Ref, allowed: Callable[[], bool]
) -> ScheduledRotation:
    """Return the rotation of one entry of a variable, without its due date. No store is read."""
    task = _build_task(resolver, declaration, ref)
    planned = ScheduledRotation(declaration.variable, ref, task, due=None, person=None, window=declaration.window)
    if resolver.manifest.select_service(ref.service) != ref.service:
        return planned._replace(person=_INHERITED, is_inherited=True)
    if task is None:
        return planned._replace(person="no `rotate.driver` is set in factorywager.toml")
    if task.driver == "by-hand":
        return planned._replace(person="the new value must be created manually")
    if task.driver not in _LOCAL_DRIVERS and not allowed():
        advice = f"review factorywager.toml, then run `{format_project_command(resolver, 'allow')}`"
        return planned._replace(person=f"the project is not trusted yet; {advice}", is_untrusted=True)
    if declaration.approve:
        return planned._replace(person="the rotation requires approval (approve = true)")
    return planned


def _find_entry(resolver: Resolver, declaration: Declaration) -> Flow[Ref | None]:
    destination = resolver.find_writable_store(declaration)
    if destination is None or destination.operations.store is not resolver.operations.store:
        return None
    for ref in destination.list_refs(declaration):
        if (yield from destination.operations.exists(ref)):
            return ref
    return None


def _build_task(resolver: Resolver, declaration: Declaration, ref: Ref) -> RotationTask | None:
    config = dict(declaration.rotate or {})
    driver, also = config.pop("driver", None), config.pop("also", ())
    if driver is None:
        return None
    if declaration.field is not None and driver in DRIVERS and driver not in _WHOLE_ENTRY_DRIVERS:
        config.setdefault("member", _pointer_to_member(declaration.field))
    overlap = None if declaration.overlap is None else parse_seconds(declaration.overlap)
    directory = resolver.manifest.directory("secrets", declaration.variable) or resolver.project.root
    return RotationTask(ref, driver, config, directory, also, overlap)


def _pointer_to_member(pointer: str) -> str:
    """The name that a part of a document has for drivers (`SecretPart.name`), by its JSON pointer (RFC 6901)."""
    words = [word.replace("~1", "/").replace("~0", "~") for word in pointer.split("/")[1:]]
    return join_key_path(int(word) if word.isdecimal() else word for word in words)


def find_due_on_leak(resolver: Resolver) -> set[Ref]:
    """The entries that a manifest wants replaced as soon as they leak (``on_leak = "due"``)."""
    refs: set[Ref] = set()
    for declaration in resolver.manifest.declarations.values():
        destination = resolver.find_writable_store(declaration) if declaration.on_leak == "due" else None
        if destination is not None and destination.operations.store is resolver.operations.store:
            refs.update(destination.list_refs(declaration))
    return refs
