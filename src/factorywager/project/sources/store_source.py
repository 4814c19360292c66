"""`StoreSource`: a store, asked once for each of the services that a project's profiles have."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from contextlib import suppress

from ...errors import AccessDeniedError, ArgumentValueError, FactoryWagerError, NotFoundError
from ...flow import Deadline, Flow
from ...model import Ref, Secret
from ...model.reference import is_reference, parse
from ...operations import Operations
from ...operations.follow import check_reachable, read
from ..manifest.compiled import Declaration, Manifest
from .source import SourceAnswer


class StoreSource:
    """The entries of a store.

    Args:
        manifest: has the services in which a declaration's entry is looked for.
        service: the only one, if the source names one.
        may_reach: whether the project may have entries of a service that is not its own.
    """

    waits = True
    one_by_one = is_text = False

    def __init__(
        self,
        name: str,
        operations: Operations,
        manifest: Manifest,
        service: str | None,
        may_reach: Callable[[str], bool],
    ) -> None:
        self.name = name
        self.operations = operations
        self._manifest = manifest
        self._service = service
        self._may_reach = may_reach

    def place(self, declaration: Declaration) -> str:
        if declaration.kept_as is not None:
            return f"{self.name} ({self.operations.name}: {declaration.kept_as})"
        return f"{self.name} ({self.operations.name}: {', '.join(map(str, self.refs(declaration)))})"

    def refs(self, declaration: Declaration) -> list[Ref]:
        """The entries that may hold its value, strongest first."""
        return [Ref(service, self._entry(declaration)) for service in self._services(declaration)]

    def new(self, declaration: Declaration) -> Ref:
        """The entry for its first value."""
        return Ref(self._service or self._manifest.home_of(declaration.variable), self._entry(declaration))

    def other(self, declaration: Declaration) -> Flow[Ref]:
        """The entry for a value that replaces the present one.

        It belongs to the same project, as the present value would hide it otherwise, and to these profiles, as others
        would get it, too.
        """
        refs = self.refs(declaration)
        for at, ref in enumerate(refs):
            value = yield from self.operations.get(ref)
            if value is not None:
                value.wipe()
                return refs[at - at % len(self._manifest.profiles)]
        return self.new(declaration)

    def _entry(self, declaration: Declaration) -> str:
        return declaration.named_in(self.name) or declaration.entry

    def _services(self, declaration: Declaration) -> Sequence[str]:
        return [self._service] if self._service else self._manifest.services_of(declaration.variable)

    def read(self, wanted: Sequence[Declaration], deadline: Deadline) -> Flow[SourceAnswer]:
        operations = self.operations.until(deadline)
        answer = SourceAnswer({}, {}, {})
        failures: dict[str, FactoryWagerError] = {}
        left: dict[str, Declaration] = {}
        try:
            for declaration in wanted:
                if declaration.kept_as is not None:
                    yield from self._kept(operations, declaration, declaration.kept_as, answer, failures)
                elif Ref.possible("service", self._entry(declaration)):
                    left[declaration.variable] = declaration
                else:
                    failures[declaration.variable] = ArgumentValueError("invalid secret name")
            for service in [self._service] if self._service else self._manifest.services:
                here = [each for each in left.values() if service in self._services(each)]
                if here:
                    yield from self._of_service(operations, service, here, answer, failures)
                    left = {name: each for name, each in left.items() if name not in answer.values | failures}
        except BaseException:
            for value in answer.values.values():
                value.wipe()
            raise
        return answer._replace(failures=failures)

    def _of_service(
        self,
        operations: Operations,
        service: str,
        wanted: Sequence[Declaration],
        answer: SourceAnswer,
        failures: dict[str, FactoryWagerError],
    ) -> Flow[None]:
        """Read the values that stronger services do not have."""
        check_reachable(operations, service)
        by_entry: dict[str, list[str]] = {}
        for declaration in wanted:
            by_entry.setdefault(self._entry(declaration), []).append(declaration.variable)
        found = yield from operations.get_readable(service, list(by_entry))
        for entry, error in found.unreadable.items():
            failures.update(dict.fromkeys(by_entry[entry], error))
        for entry, value in found.items():
            first, *others = by_entry[entry]
            answer.values.update({variable: Secret(value.bytes) for variable in others})
            answer.values[first] = value

    def _kept(
        self,
        operations: Operations,
        declaration: Declaration,
        kept_as: str,
        answer: SourceAnswer,
        failures: dict[str, FactoryWagerError],
    ) -> Flow[None]:
        """An entry that a reference names, or that another program or protocol keeps."""
        value: Secret | None = None
        reference = parse(kept_as) if is_reference(kept_as) else None
        service = kept_as if reference is None else reference.ref.service
        check_reachable(operations, service)
        if not self._may_reach(service):
            failures[declaration.variable] = AccessDeniedError(
                f"{kept_as} is outside this project", hint="review the manifest, then run `fw allow`"
            )
            return
        if reference is not None:
            with suppress(NotFoundError):
                value = yield from read(operations, reference)
        else:
            from ...tools.helpers.lookup import password_of

            value = yield from password_of(operations, kept_as)
            for entry in (yield from operations.list_foreign(kept_as)) if value is None else ():
                value = yield from operations.get_foreign(entry)
                if value is not None:
                    break
        if value is not None:
            answer.values[declaration.variable] = value
