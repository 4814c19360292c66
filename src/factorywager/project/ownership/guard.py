"""`ServiceGuard`: keeps a manifest away from the secrets that are not its project's, until the user allows it.

A manifest names services in ``[project]`` and in its sources. `Session` and `ProjectSources` pass every operation
through a guard, so the same rules hold for every command and for the library.
"""

from collections.abc import Callable, Iterable
from functools import cached_property
from typing import TYPE_CHECKING, Any, Final

from factorywager.errors import AccessDeniedError, format_trust_hint
from factorywager.model.operation import Verb
from factorywager.model.ref import DEMO_SERVICE
from factorywager.model.settings import DEFAULT_SERVICE, Settings
from factorywager.project.manifest.compiled import READ_ONLY_KINDS
lazy from factorywager.middleware.verbs import list_entries
lazy from factorywager.model.partial_values import PartialValues
lazy from factorywager.project.folder_services import has_folder_records
lazy from factorywager.project.hints import HintBuilder
lazy from factorywager.project.workspace import find_copy_error

from .owners import BUILT_IN_PREFIX, Ownership, can_be_owned, find_checkout, read_record, strip_profile
lazy from .claims import advise_sharing, build_foreign_error, claim_service, decide_ownership
lazy from .repository_identity import may_be_clone

if TYPE_CHECKING:
    from factorywager.flow import Flow
    from factorywager.middleware.stack import CallNext, OperationContext
    from factorywager.model.operation import Operation
    from factorywager.project.project import Project

# These work on the whole store, whichever directory they are started in.
_STORE_COMMANDS: Final = ("scan", "prove", "checkup", "doctor", "vault backup", "vault restore", "store export")
_IMPORT_COMMANDS: Final = ("import", "migrate")  # they may fill the shared service, and pass no value to a program
_UNGUARDED_STORES: Final = ("team", "forwarded", "memory")  # they have only what was meant for this project
_USER_STORE_KINDS: Final = ("store", "auto", "secret-service", "keychain", "credential-manager", "vault")
_APART_HINT: Final = "this project does not use your store; to change the team's value, add `--store team`"
# In a project that is kept apart, these find the service empty. A sync must not: it would pass on deletions.
_LOOKUP_COMMANDS: Final = ("get", "list", "status", "set", "edit", "delete", "rotate", "setup", "push")
_LOOKUPS: Final = (Verb.GET, Verb.GET_MANY, Verb.EXISTS, Verb.LIST)
_STORING: Final = (Verb.SET, Verb.SET_MANY, Verb.CREATE_MANY, Verb.GET_OR_CREATE)


def find_ownership(folder: str, service: str) -> Ownership:
    """Find out whose service this is, for the project in a folder.

    Raises:
        UnavailableError: a later version wrote the record.
    """
    if not can_be_owned(service):
        return Ownership("unowned")
    record = read_record(service)
    checkout = find_checkout(folder)
    if record is not None and record["checkouts"].get(checkout.path) == checkout.stamp:
        return Ownership("own")
    if record is None and not has_folder_records():
        return Ownership("unowned")
    return decide_ownership(checkout, service, record)


class ServiceGuard:
    """A middleware that rejects operations on the services that a manifest names but may not use.

    Args:
        allowed: whether the user has allowed the project.
    """

    verbs = None
    every_read = False

    def __init__(self, project: Project, allowed: Callable[[], bool]) -> None:
        self.project = project
        self._allowed = allowed
        self._ownerships: dict[str, Ownership] = {}
        self._claimed: set[str] = set()

    def __call__(self, operation: Operation, context: OperationContext, call_next: CallNext) -> Flow[Any]:
        verb, service, _, caller = operation
        if service is None or not self.covers(service):
            return (yield from call_next())
        # A command such as `fw scan` works on the whole store, in whichever project it is started.
        if caller.command in _STORE_COMMANDS:
            return (yield from call_next())
        if verb.writes:
            self._reject_copy(service)
        store = yield from context.get_store()
        if not self.protects(store.name):
            return (yield from call_next())

        # Another repository's service is refused. To a project that never uses the user's store, it looks empty.
        is_lookup = verb in _LOOKUPS and caller.command in _LOOKUP_COMMANDS
        if is_lookup and self._is_apart and self.is_foreign(service):
            return _find_nothing(verb)
        self.require_not_foreign(service)

        # `fw import` may fill the shared service without permission, because it passes no value to a program.
        is_import_to_shared = caller.command in _IMPORT_COMMANDS and strip_profile(service) == DEFAULT_SERVICE
        if not is_import_to_shared and not self.may_reach(service):
            yield from self._reject_unless_absent(operation, context, service)

        result = yield from call_next()

        # The first repository that stores a value in its service owns it. A dry run has stored nothing.
        has_stored = verb in _STORING and not caller.rehearsing
        if has_stored and self._is_project_service(service):
            self._claim(service)
        return result

    def protects(self, store: str) -> bool:
        """Whether a store may have the secrets of other projects."""
        return store not in _UNGUARDED_STORES

    def covers(self, service: str) -> bool:
        """Whether the manifest names a service, or the one that it is a profile of."""
        return _is_among(service, self.named_services)

    @cached_property
    def named_services(self) -> list[str]:
        """The services of the project and of its sources, without their profiles."""
        return [*self._project_services, *self._source_services]

    def may_reach(self, service: str) -> bool:
        """Whether the manifest may lead to a service: its project's own, or any once the user has allowed it."""
        relation = self._find_ownership(service).relation if self.covers(service) else "unowned"
        if relation != "unowned":
            return relation != "foreign"
        return self._is_project_service(service) or self._allowed()

    def is_foreign(self, service: str) -> bool:
        """Whether the manifest names a service of another repository, which the user has not shared with it."""
        return self.covers(service) and self._find_ownership(service).relation == "foreign"

    def require_not_foreign(self, service: str) -> None:
        """Raise `AccessDeniedError` if `is_foreign`."""
        if self.is_foreign(service):
            allow = self._format_allow_command()
            hint = _APART_HINT if self._is_apart else advise_sharing(allow, reads_team=self.project.manifest.reads_team)
            raise build_foreign_error(service, self._find_ownership(service).owner, hint)

    def list_foreign_services(self) -> dict[str, str]:
        """The services for which `is_foreign` holds and that the project needs, each with its owner's folder."""
        if self._is_apart:
            return {}
        named = filter(self.is_foreign, (*self._project_services, *self._source_services))
        return {strip_profile(service): self._find_ownership(service).owner for service in named}

    @cached_property
    def _is_apart(self) -> bool:
        """Whether no variable is looked for in the user's stores, as with ``chain = ["env", "team"]``."""
        manifest = self.project.manifest
        chains = (declaration.chain for declaration in manifest.declarations.values())
        kinds = {manifest.sources[item.source]["kind"] for chain in chains for item in chain}
        return bool(kinds) and kinds <= {"team", *READ_ONLY_KINDS}

    @cached_property
    def _project_services(self) -> list[str]:
        return list(self.project.manifest.document["services"])

    @cached_property
    def _source_services(self) -> list[str]:
        sources = self.project.manifest.sources.values()
        return [keys["service"] for keys in sources if "service" in keys and keys["kind"] in _USER_STORE_KINDS]

    @cached_property
    def _is_clone(self) -> bool:
        checkout = find_checkout(self.project.root)
        if checkout.is_clone is not None:
            return checkout.is_clone
        return may_be_clone(checkout)

    def _is_project_service(self, service: str) -> bool:
        """FactoryWager's services are no project's, but `fw project init` may have chosen the shared one here."""
        if not _is_among(service, self._project_services):
            return False
        base = strip_profile(service)
        if base == DEFAULT_SERVICE:
            return not self._is_clone
        return not base.startswith(BUILT_IN_PREFIX) or base.startswith(DEMO_SERVICE)

    def _reject_copy(self, service: str) -> None:
        """A copied app reads its original's secrets, but changes them in no store. `run` may still cache a value."""
        manifest = self.project.manifest
        base, _, profile = service.rpartition("/")
        is_own = service == manifest.service or (base == manifest.service and profile in self.project.profiles)
        if is_own and manifest.members:
            if error := find_copy_error(self.project):
                raise error

    def _find_ownership(self, service: str) -> Ownership:
        base = strip_profile(service)
        if base not in self._ownerships:
            self._ownerships[base] = find_ownership(self.project.root, base)
        return self._ownerships[base]

    def _claim(self, service: str) -> None:
        base = strip_profile(service)
        if base not in self._claimed:
            self._claimed.add(base)
            claim_service(self.project.root, base)

    def _reject_unless_absent(self, operation: Operation, context: OperationContext, service: str) -> Flow[None]:
        """Let a read through if it finds nothing, so that the next source is asked, as in CI."""
        if not operation.verb.writes:
            if not operation.verb.reads:
                return
            entries = yield from list_entries((yield from context.get_store()), context.terms, service)
            stored = {entry.name.lower() for entry in entries}
            wanted = {name.lower() for name in operation.names} or stored
            if stored.isdisjoint(wanted):
                return
        raise AccessDeniedError(
            f"the manifest names the service {service}, which is outside this project",
            hint=format_trust_hint(self._format_allow_command()),
        )

    def _format_allow_command(self) -> str:
        return HintBuilder(Settings.current()).format_command("allow", project=self.project)


def _find_nothing(verb: Verb) -> object:
    """The result of a lookup in an empty service. `find_protected` expects names from ``EXISTS``."""
    return {Verb.GET: None, Verb.GET_MANY: PartialValues()}.get(verb, [])


def _is_among(service: str, bases: Iterable[str]) -> bool:
    return any(service == base or service.startswith(f"{base}/") for base in bases)
