"""`StoreSource`: read a project's variables from a store, with one lookup for each profile's service."""

from collections.abc import Callable, Collection, Iterable, Sequence
from contextlib import suppress
from typing import TYPE_CHECKING, Final

from factorywager.errors import (
    AccessDeniedError,
    ArgumentValueError,
    BestPracticeWarning,
    FactoryWagerError,
    LockedError,
    NotFoundError,
    make_untrusted_error,
    warn,
)
from factorywager.flow import Deadline, Flow
from factorywager.model import Ref, Secret
from factorywager.model.partial_values import PartialValues
from factorywager.model.reference import is_reference, parse
from factorywager.operations import Operations
from factorywager.operations.follow import read, reject_reserved_service
from factorywager.project.manifest.compiled import Declaration, Manifest
lazy from factorywager.operations.tool_credentials import read_password
lazy from factorywager.project.variable_names import has_other_spelling, prefers_variable_names
lazy from factorywager.stores.spelling import ignores_case

from .source import SourceAnswer

if TYPE_CHECKING:
    from factorywager.stores.team.rollback import BranchVersion

    from .search import ChainLookup

# These stores read a service in one request, so a second spelling costs nothing.
_BULK_READ_STORES: Final = ("k8s", "doppler", "infisical")


class StoreSource:
    """The entries of a store.

    Args:
        manifest: has the services in which a declaration's entry is looked for.
        service: the only one, if the source names one.
        may_reach: whether the project may have entries of a service; ``None`` stands for other programs' entries.
    """

    may_block = True
    is_expensive = is_text = False

    def __init__(
        self,
        name: str,
        operations: Operations,
        manifest: Manifest,
        service: str | None,
        may_reach: Callable[[str | None], bool],
    ) -> None:
        self.name = name
        self.operations = operations
        self._manifest = manifest
        self._service = service
        self._may_reach = may_reach

    def describe_location(self, declaration: Declaration) -> str:
        if declaration.foreign_entry is not None:
            return f"{self.name} ({self.operations.name}: {declaration.foreign_entry})"
        store, entry = self.operations.name, self._entry(declaration)
        if store in _BULK_READ_STORES:
            entries = [str(ref) for ref in self.list_refs(declaration)]
        else:
            entries = [f"{service}/{entry}" for service in self.list_services(declaration)]
        return f"{self.name} ({store}: {', '.join(entries)})"

    def list_refs(self, declaration: Declaration) -> list[Ref]:
        """See `Manifest.list_refs`."""
        return self._manifest.list_refs(declaration, self.name, self._service)

    def list_usual_refs(self, declaration: Declaration) -> list[Ref]:
        """Like `list_refs`, without the entries that are named after the variable."""
        return [Ref(service, self._entry(declaration)) for service in self.list_services(declaration)]

    def choose_new_ref(self, declaration: Declaration) -> Flow[Ref]:
        """Return the entry in which to store a variable that has no value yet."""
        return self._choose_ref_in_service(
            self._service or self._manifest.find_home_service(declaration.variable), declaration
        )

    def choose_replacement_ref(self, declaration: Declaration) -> Flow[Ref]:
        """Return the entry for a value that replaces the current one.

        It is in the same project, or the current value would hide it, and in the selected profile, or other profiles
        would get it too. An app's ``own`` variable never replaces the root's value.
        """
        refs, variable = self.list_usual_refs(declaration), self._find_other_spelling(declaration)
        for ref in refs:
            existing = ref
            value = yield from self.operations.stored().get(ref)
            if value is not None:
                value.wipe()
            if variable and (yield from has_other_spelling(self.operations, Ref(ref.service, variable))):
                if value is None:
                    existing = Ref(ref.service, variable)
                elif not ignores_case(self.operations.name, ref.service):
                    _warn_of_duplicate_spelling(ref, variable)
            elif value is None:
                continue
            selected = self._service or self._manifest.select_service_of(declaration.variable, ref.service)
            if selected == ref.service:
                return existing
            return (yield from self._choose_ref_in_service(selected, declaration))
        return (yield from self.choose_new_ref(declaration))

    def _choose_ref_in_service(self, service: str, declaration: Declaration) -> Flow[Ref]:
        variable = self._find_other_spelling(declaration)
        if variable and (yield from prefers_variable_names(self.operations, service)):
            return Ref(service, variable)
        return Ref(service, self._entry(declaration))

    def _find_other_spelling(self, declaration: Declaration) -> str | None:
        """Return the alternative spelling of the variable's entry name."""
        return None if declaration.name_in_source(self.name) else self._manifest.variable_names.get(declaration.entry)

    def _find_other_spellings(self, declarations: Sequence[Declaration]) -> dict[str, str]:
        return {
            declaration.variable: other
            for declaration in declarations
            if (other := self._find_other_spelling(declaration))
        }

    def _entry(self, declaration: Declaration) -> str:
        return declaration.name_in_source(self.name) or declaration.entry

    def list_services(self, declaration: Declaration) -> Sequence[str]:
        """Return the services that may hold the variable, highest priority first."""
        return [self._service] if self._service else self._manifest.services_of(declaration.variable)

    def read(self, wanted: Sequence[Declaration], deadline: Deadline, *, unlock: bool = False) -> Flow[SourceAnswer]:
        """Protected secrets stay locked without ``unlock``: a search also asks for values that it will not use."""
        operations = (self.operations if unlock else self.operations.locked()).until(deadline)
        answer = SourceAnswer({}, {}, {})
        failures: dict[str, FactoryWagerError] = {}
        remaining: dict[str, Declaration] = {}
        services: dict[str, str] = {}

        try:
            for declaration in wanted:
                if declaration.foreign_entry is not None:
                    try:
                        yield from self._read_foreign(
                            operations, declaration, declaration.foreign_entry, answer, failures
                        )
                    except LockedError as error:
                        if not error.is_protected:
                            raise
                        failures[declaration.variable] = error
                elif Ref.possible("service", self._entry(declaration)):
                    remaining[declaration.variable] = declaration
                else:
                    failures[declaration.variable] = ArgumentValueError("invalid secret name")

            for service, in_service in self._plan_reads(remaining.values()):
                unanswered = [declaration for declaration in in_service if declaration.variable in remaining]
                if unanswered:
                    yield from self._read_service(operations, service, unanswered, answer, failures)
                    done = answer.values | failures
                    services |= dict.fromkeys(remaining.keys() & done.keys(), service)
                    remaining = {name: declaration for name, declaration in remaining.items() if name not in done}
        except BaseException:
            for value in answer.values.values():
                value.wipe()
            raise
        return answer._replace(failures=failures, services=services)

    def is_from_branch(self, variable: str) -> bool:
        """Whether `read` has taken a variable from a main branch's team file, and not from `operations`."""
        return False

    def get_version(self, variable: str) -> BranchVersion | None:
        """Return what a main branch has instead of the checkout, as of the variable's last read."""
        return None

    def group_by_version(
        self, declarations: Collection[Declaration], deadline: Deadline
    ) -> Flow[Sequence[tuple[Operations, Collection[Declaration]]]]:
        """Return each version of the store from which `read` takes some of these variables, with those."""
        yield from ()
        return [(self.operations, declarations)]

    def warn_of_replaced(self, lookups: Collection[ChainLookup]) -> Flow[None]:
        """Warn if the store has had newer values than these. Only `DeployedTeamSource` can tell."""
        yield from ()

    def _plan_reads(self, declarations: Iterable[Declaration]) -> list[tuple[str, list[Declaration]]]:
        """Return the services to read, each with its variables. In an app, they do not all have the same order."""
        by_step: dict[tuple[int, str], list[Declaration]] = {}
        for declaration in declarations:
            for step in enumerate(self.list_services(declaration)):
                by_step.setdefault(step, []).append(declaration)
        return [(service, by_step[rank, service]) for rank, service in sorted(by_step)]

    def _read_service(
        self,
        operations: Operations,
        service: str,
        wanted: Sequence[Declaration],
        answer: SourceAnswer,
        failures: dict[str, FactoryWagerError],
    ) -> Flow[None]:
        """Read these variables from one service into ``answer``. Unreadable entries go into ``failures``."""
        reject_reserved_service(operations, service)
        names = {declaration.variable: self._entry(declaration) for declaration in wanted}
        is_bulk = operations.name in _BULK_READ_STORES
        others = self._find_other_spellings(wanted) if is_bulk else {}

        stored = yield from operations.get_readable(service, list(dict.fromkeys([*names.values(), *others.values()])))
        try:
            answered = stored.keys() | stored.unreadable.keys()
            missing = self._find_other_spellings(
                [declaration for declaration in wanted if names[declaration.variable] not in answered]
            )
            if missing and not is_bulk:
                more = yield from _read_other_spellings(operations, service, list(dict.fromkeys(missing.values())))
                stored.update(more)
                stored.unreadable.update(more.unreadable)
        except BaseException:
            for value in stored.values():
                value.wipe()
            raise

        unused = dict(stored)  # unlike `stored`, it does not contain the unreadable names
        for variable, other in others.items():
            if names[variable] in unused and other in unused and stored[other] != stored[names[variable]]:
                _warn_of_duplicate_spelling(Ref(service, names[variable]), other)

        for variable, name in (names | missing).items():
            if name in stored.unreadable:
                failures[variable] = stored.unreadable[name]
            elif name in stored:
                answer.values[variable] = unused.pop(name) if name in unused else Secret(stored[name].bytes)
        for value in unused.values():
            value.wipe()

    def _read_foreign(
        self,
        operations: Operations,
        declaration: Declaration,
        foreign_entry: str,
        answer: SourceAnswer,
        failures: dict[str, FactoryWagerError],
    ) -> Flow[None]:
        """Read a variable from the entry that its reference names, or from another program's entry."""
        value: Secret | None = None
        reference = parse(foreign_entry) if is_reference(foreign_entry) else None
        service = foreign_entry if reference is None else reference.ref.service
        reject_reserved_service(operations, service)
        if not self._may_reach(None if reference is None else service):
            failures[declaration.variable] = make_untrusted_error(f"{foreign_entry} is outside this project")
            return
        if reference is not None:
            with suppress(NotFoundError):
                value = yield from read(operations, reference)
        else:
            value = yield from read_password(operations, foreign_entry)
            if value is None:
                for entry in (yield from operations.list_foreign(foreign_entry)):
                    value = yield from operations.get_foreign(entry)
                    if value is not None:
                        break
        if value is not None:
            answer.values[declaration.variable] = value


def _warn_of_duplicate_spelling(used: Ref, variable: str) -> None:
    warn(
        f"{used.service} has both {variable} and {used.name}; using {used.name}, while other programs may read "
        f"{variable}. Store the right value in {variable} and delete {used.name}, both with `--service {used.service}`",
        BestPracticeWarning,
    )


def _read_other_spellings(operations: Operations, service: str, names: Sequence[str]) -> Flow[PartialValues[Secret]]:
    """Read entries under their variables' names. A policy may allow only the usual names."""
    try:
        return (yield from operations.get_readable(service, names))
    except AccessDeniedError as error:
        if error.is_undecryptable:
            raise
        return PartialValues()
