"""`deliver`: the one way from a project's values to a program's variables. `delivery` defines the terms."""

import os
from collections.abc import Callable, Iterator, Mapping
from itertools import chain
from typing import TYPE_CHECKING, Final

from factorywager.model import Secret
from factorywager.project.dotenv.resolving import describe_absent
from factorywager.project.outcome import ValueOutcome, ValueStatus
from factorywager.project.survey.recorded_loaders import PROCFILE_LOADERS

from .absent_loaders import drop_absent_loaders
from .delivery import DotenvDelivery
from .routing import VariableRouter
lazy from .hook_delivery import StartHookDelivery, adapt_request
lazy from .typed_runner import add_typed_runner

if TYPE_CHECKING:
    from factorywager.flow import Flow
    from factorywager.model import Ref
    from factorywager.project.dotenv.request import DeliveryRequest
    from factorywager.project.resolver import Resolver
    from factorywager.project.start_hooks.omissions import HookOmissions

    from .result import Delivery

type Requirement = Callable[[Mapping[str, ValueOutcome]], object]

_MISSING: Final = (ValueStatus.MISSING_REQUIRED, ValueStatus.MISSING_OPTIONAL)


def deliver(
    resolver: Resolver,
    request: DeliveryRequest,
    outcomes: Mapping[str, ValueOutcome],
    *,
    require: Requirement | None = None,
    decode: Callable[[Secret], str] = Secret.reveal,
    omissions: HookOmissions | None = None,
    router: VariableRouter | None = None,
) -> Flow[Delivery]:
    """Return what a program gets. The caller still has to wipe the outcomes.

    Args:
        outcomes: the result of looking up the declared variables that the program may get.
        require: gets those that it cannot do without, and may raise; by default `Resolver.require`.
        omissions: for a start hook, it gets the values of other files and apps that are not available.
        router: the result of `open_router`, if the caller has needed it already.

    Raises:
        ConflictError: a value cannot reach the program as it did before the import.
        FactoryWagerError: a value is missing, or one behind a reference cannot be read.
    """
    if omissions is not None:
        request = adapt_request(resolver, request)
    router = router or open_router(resolver, request)
    for layout in resolver.dotenv.layouts:
        drop_absent_loaders(layout, request, router.command)
        if request.is_for_run and not PROCFILE_LOADERS.keys().isdisjoint(map(os.path.basename, request.argv)):
            add_typed_runner(layout, request.argv)
    required = relax_requirements(resolver, request, outcomes, router)
    (require or resolver.require)(required)

    # A variable whose line is empty is set to that.
    dotenv = resolver.dotenv
    relaxed = [name for name, outcome in required.items() if _is_unused(resolver, outcome)]
    empty_names = [name for name in relaxed if dotenv.find_overriding_file(name) is not None]
    from_lines = {*empty_names, *(name for name, outcome in outcomes.items() if dotenv.is_from_file(outcome))}
    values = {
        name: decode(outcome.value)
        for name, outcome in outcomes.items()
        if outcome.value is not None and outcome.declaration.file is None
    }

    if omissions is None:
        delivery = DotenvDelivery(resolver, request, router)
    else:
        delivery = StartHookDelivery(resolver, request, router, omissions)
    return (yield from delivery.compute(values, empty_names=empty_names, names_from_files=from_lines))


def decode_for_program(value: Secret) -> str:
    """Return the text from which a program's environment gets these very bytes."""
    with value.bytes as view:
        return os.fsdecode(bytes(view))


def open_router(resolver: Resolver, request: DeliveryRequest) -> VariableRouter:
    """Return the object that knows which files the request's command loads."""
    environment = resolver.dotenv.select_caller_variables(request.environment, callers_first=request.callers_first)
    tables = () if resolver.manifest.members else resolver.manifest.dotenvs
    return VariableRouter(request, environment, resolver.manifest.profiles, tables)


def expect_entries(resolver: Resolver, request: DeliveryRequest) -> None:
    """Call this before the lookup, so that its unlock prompt also names the entries of members and mode files."""
    resolver.operations.unlocker.expect_refs(lambda: _list_entries(resolver, request))


def _list_entries(root: Resolver, request: DeliveryRequest) -> Iterator[Ref]:
    router = open_router(root, request)
    for resolver in chain([root], root.open_imported_members()):
        for layout in resolver.dotenv.layouts:
            if resolver is not root:
                yield from resolver.list_entries(filter(request.may_deliver, layout.table.variables))
            for file in layout.imported:
                if file.mode is not None and router.command.is_loaded(layout, file):
                    mode_resolver = resolver.open_directory(layout.table.directory, file.mode)
                    yield from mode_resolver.list_entries(filter(request.may_deliver, file.lines))


def relax_requirements(
    resolver: Resolver,
    request: DeliveryRequest,
    outcomes: Mapping[str, ValueOutcome],
    router: VariableRouter | None = None,
) -> dict[str, ValueOutcome]:
    """Return the outcomes to pass to `Resolver.require`, so that it accepts what the program can do without.

    A variable without a value is left out if the loader will find one in a dotenv file. It becomes optional if its
    line is empty, commented out or absent.
    """
    router = router or open_router(resolver, request)
    dotenv = resolver.dotenv
    required = {}
    for name, outcome in outcomes.items():
        if _has_fallback(resolver, router, name, outcome):
            continue
        is_unused = _is_unused(resolver, outcome)
        required[name] = outcome._replace(status=ValueStatus.MISSING_OPTIONAL) if is_unused else outcome

    if request.mention is not None:
        # Until a checkout is set up, no line lets its user go without a secret.
        show = request.warn if all(layout.is_set_up for layout in dotenv.layouts) else request.mention
        for warning in describe_absent(resolver, required.values()):
            show(warning)
    return required


def _has_fallback(resolver: Resolver, router: VariableRouter, name: str, outcome: ValueOutcome) -> bool:
    if resolver.dotenv.is_settled(outcome):
        return False
    return resolver.dotenv.find_fallback(name, router.command.is_loaded) is not None


def _is_unused(resolver: Resolver, outcome: ValueOutcome) -> bool:
    """Whether a variable is missing, and the dotenv files show that the program ran without it."""
    return outcome.status in _MISSING and resolver.dotenv.explain_absence(outcome.name) is not None
