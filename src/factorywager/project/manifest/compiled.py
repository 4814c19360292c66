"""The effective manifest of a project and its profiles, the only form that other packages read.

It is a JSON document with typed views, so that it can be cached and read again without the checks.
"""

from collections.abc import Callable, Iterable, Mapping, Sequence
from functools import cached_property, lru_cache
from typing import TYPE_CHECKING, Any, Final

from factorywager.model.named_tuple import NamedTuple
from factorywager.model.ref import Ref, variable_to_entry_name

lazy from .requests import parse_request_rule

if TYPE_CHECKING:
    from .requests import AllowedRequest


DEFAULT_PROFILE: Final = "default"  # the profile that exists without a declaration

# Here and not in the grammar, which is not imported to read a manifest that was compiled before.
# The levels that each `deliver` setting allows.  `broker` allows only requests, so no program has the value itself.
DELIVERIES: Final[Mapping[str, Sequence[str]]] = {
    "shell": ("shell", "run", "broker", "get"),
    "run": ("run", "broker", "get"),
    "broker": ("broker",),
    "get": ("get",),
    "never": (),
}

# Kinds of sources to which nothing is ever written.
READ_ONLY_KINDS: Final = frozenset({"env", "file", "prompt", "command", "lease"})

COMPILED_SCHEMA_VERSION: Final = 9  # of the document; with another number, it is compiled again


class ChainItem(NamedTuple):
    """One source of a chain.

    Attributes:
        source: its name.
        continues_on_failure: whether a failure is a warning, and the next source is asked.
    """

    source: str
    continues_on_failure: bool = False


_make_chain_item = lru_cache(maxsize=64)(ChainItem)  # most declarations have the same chain


class DeliveryFile(NamedTuple):
    """A file in which a value is delivered.

    Attributes:
        name: the file's name.
        mode: its mode.
        variable: the variable that holds its path.
    """

    name: str
    mode: int
    variable: str


class DotenvTable(NamedTuple):
    """The ``[dotenv]`` table of one folder; `grammar.DOTENV` describes its keys.

    Attributes:
        directory: the folder, absolute; the paths are relative to it.
        variables: the declarations that it governs in this project.
        profiles: those of the files whose names are not just ``.env.PROFILE``; ask `find_file_mode`.
    """

    directory: str
    files: Sequence[str] = ()
    loaders: Sequence[str] = ()
    hides: Sequence[str] = ()
    others: Sequence[str] = ()
    variables: Sequence[str] = ()
    profiles: Mapping[str, str] = {}


class ViolatedGroup(NamedTuple):
    """A ``[groups]`` constraint, such as ``exactly_one``, that is violated.

    Attributes:
        rule: its key in the group's table.
        members: the declarations that count.
        present: those of them that have a value.
    """

    name: str
    rule: str
    members: Sequence[str]
    present: Sequence[str]

    def __str__(self) -> str:
        present_names = " and ".join(self.present) or "none"
        return (
            f"group {self.name}: {_RULE_LABELS[self.rule]} of {', '.join(self.members)} must be set "
            f"(currently set: {present_names})"
        )


class _OptionalKey[T]:
    """An attribute that reads the key of the same name from a declaration's table; ``None`` if no file sets it."""

    def __set_name__(self, owner: object, name: str) -> None:
        self._name = name

    def __get__(self, declaration: Declaration, owner: object) -> T | None:
        return declaration.table.get(self._name)


class Declaration:
    """One declared variable, with its settings in the active profiles. `grammar.SECRET` describes the keys.

    Args:
        variable: the environment variable.
        table: its keys, after merging and with all defaults.

    Attributes:
        entry: the entry's name in the project's service.
        file: the file in which the value is delivered, if any.
        foreign_entry: the ``from`` key: the entry of another program or protocol that holds the value, if any.
    """

    __slots__ = ("entry", "file", "foreign_entry", "table", "variable")

    about: _OptionalKey[str] = _OptionalKey()
    docs: _OptionalKey[str] = _OptionalKey()
    example: _OptionalKey[str] = _OptionalKey()
    owner: _OptionalKey[str] = _OptionalKey()
    deprecated: _OptionalKey[str] = _OptionalKey()
    min_length: _OptionalKey[int] = _OptionalKey()
    max_length: _OptionalKey[int] = _OptionalKey()
    pattern: _OptionalKey[str] = _OptionalKey()
    default: _OptionalKey[str] = _OptionalKey()
    compose: _OptionalKey[str] = _OptionalKey()
    expand: _OptionalKey[bool] = _OptionalKey()
    generate: _OptionalKey[Mapping[str, Any]] = _OptionalKey()
    encoding: _OptionalKey[str] = _OptionalKey()
    line: _OptionalKey[int] = _OptionalKey()
    field: _OptionalKey[str] = _OptionalKey()
    rotate: _OptionalKey[Mapping[str, Any]] = _OptionalKey()
    rotate_after: _OptionalKey[str] = _OptionalKey()
    expires: _OptionalKey[str] = _OptionalKey()
    before_expiry: _OptionalKey[str] = _OptionalKey()
    on_leak: _OptionalKey[str] = _OptionalKey()
    overlap: _OptionalKey[str] = _OptionalKey()
    window: _OptionalKey[str] = _OptionalKey()
    approve: _OptionalKey[bool] = _OptionalKey()

    def __init__(self, variable: str, table: Mapping[str, Any]) -> None:
        self.variable = variable
        self.table = table
        self.entry = str(table.get("name") or variable_to_entry_name(variable))
        self.file = self._describe_file(table["as"]) if table.get("as") is not None else None
        self.foreign_entry: str | None = table.get("from")

    @property
    def required(self) -> bool:
        return bool(self.table["required"])

    @property
    def secret(self) -> bool:
        return bool(self.table["secret"])

    @property
    def delivery(self) -> str:
        """One of `DELIVERIES`."""
        return str(self.table["deliver"])

    def name_in_source(self, source: str) -> str | None:
        """The value's name in one source of its chain, if it has a special one there."""
        for item in self.table.get("chain", ()):
            if not isinstance(item, str) and item["source"] == source and "name" in item:
                return str(item["name"])
        return None

    def allows_delivery(self, delivery: str) -> bool:
        """Whether its ``deliver`` setting allows this delivery level; ``shell`` is the most permissive."""
        return delivery in DELIVERIES[self.delivery]

    @property
    def requests(self) -> list[AllowedRequest]:
        """The requests that may carry the value."""
        return [parse_request_rule(text) for text in self.table.get("requests", ())]

    @property
    def chain(self) -> list[ChainItem]:
        """The sources that are asked, in order."""
        return [
            _make_chain_item(source)
            if isinstance(source, str)
            else ChainItem(source["source"], source.get("on_failure") == "next")
            for source in self.table["chain"]
        ]

    @property
    def type(self) -> Any:
        """The type, as `kinds.registry.parse_type` takes it."""
        return self.table.get("type", "string")

    def _describe_file(self, table: Mapping[str, Any]) -> DeliveryFile:
        name = table.get("file") or self.entry
        return DeliveryFile(name, int(table.get("mode", "0400"), 8), table.get("variable") or self.variable)


class Manifest:
    """The effective manifest.

    Args:
        document: made by `effective.compile_files`.
        was_shared: returns whether the project's team has an entry, or has deleted it.
    """

    def __init__(self, document: Mapping[str, Any], was_shared: Callable[[Ref], bool] = lambda _: False) -> None:
        self.document = document
        self.was_shared = was_shared
        self._services_below_home: dict[str, list[str]] = {}

    @property
    def project(self) -> str:
        """The project's name."""
        return str(self.document["project"])

    @property
    def service(self) -> str:
        """The service of its entries in the profile ``default``; those of other profiles begin with it."""
        return str(self.document["services"][-1])

    @property
    def profiles(self) -> Sequence[str]:
        """The active profiles, weakest first."""
        return list(self.document["profiles"])

    @property
    def has_selected_profile(self) -> bool:
        """Whether a profile other than ``default`` is active. One without ``inherits`` is the only active one."""
        return list(self.document["profiles"]) != [DEFAULT_PROFILE]

    @property
    def services(self) -> Sequence[str]:
        """The services that may have the project's entries, strongest first."""
        return self._add_profiles(self.document["services"])

    def services_of(self, variable: str) -> Sequence[str]:
        """Return the services that may hold a declaration's entry, strongest first.

        Its *home* is the project that declares it. An app inherits the root's entries, but not those of other apps.
        """
        services = self.document["services"]
        if len(services) == 1:
            return self._services_by_home[0].copy()

        home = self._find_home(variable)
        table = self.document["secrets"].get(variable, {})
        if self.members and len(self.declared_at(variable)) == 1:
            if variable not in self._services_below_home:
                self._services_below_home[variable] = self._order_below_home(variable, services[home:])
            return self._services_below_home[variable].copy()
        if not table.get("own"):
            return self._services_by_home[home].copy()

        # The app's development value must not replace the root's value for production.
        ordered = self._order_by_profile(services[::-1])
        has_other_value = table.get("generate") is not None or table.get("default") is not None
        if not has_other_value and any(variable in dotenv.variables for dotenv in self.dotenvs):
            return ordered
        # `project init` writes `own` for an app that has a different value, which a teammate must still be asked for.
        return [service for service in ordered if service not in services[:home]]

    def _order_below_home(self, variable: str, services: Sequence[str]) -> list[str]:
        """Return the services of a variable that only the first of these projects declares, strongest first."""
        home, *apps = services
        ordered = []
        for profile in reversed(self.profiles):
            below = [_name_service(app, profile) for app in reversed(apps)]
            # The team's entry in an app, and each copy of it, is left over from before the declaration moved. Any other
            # entry there is the user's choice, such as one from `fw migrate`.
            left_over = [service for service in below if self._has_shared_entry(variable, service)]
            chosen = [service for service in below if service not in left_over]
            ordered += [*chosen, _name_service(home, profile), *left_over]
        return ordered

    def _has_shared_entry(self, variable: str, service: str) -> bool:
        if not self.reads_team:
            return False
        return any(self.was_shared(Ref(service, name)) for name in (self.declarations[variable].entry, variable))

    def replaces_home(self, variable: str, service: str) -> bool:
        """Whether a service is that of an app which does not declare a variable, and comes before the root's."""
        if not self.members or len(self.declared_at(variable)) != 1:
            return False
        services = self.services_of(variable)
        return service in services[: services.index(self.find_home_service(variable))]

    def is_home_of(self, variable: str) -> bool:
        """Whether this project has a variable's entries itself, and does not share those of a project above."""
        return self._find_home(variable) == len(self.document["services"]) - 1

    def is_above_home(self, variable: str, service: str) -> bool:
        """Whether a service is that of a project above the one that has declared a variable as its own."""
        return service in self._add_profiles(self.document["services"][: self._find_home(variable)])

    def map_service_profiles(self, variable: str) -> dict[str, str]:
        """Return the profile of each service of `services_of`."""
        return {service: self._profile_by_service[service] for service in self.services_of(variable)}

    def find_home_service(self, variable: str) -> str:
        """The service to which a new entry of a declaration goes: that of the project that declares it."""
        return self._services_by_home[self._find_home(variable)][-len(self.profiles)]

    def select_service_of(self, variable: str, service: str) -> str:
        """Return the service for a value that replaces the one in this service, for this project and profile only."""
        if self.is_above_home(variable, service):
            return self.find_home_service(variable)
        return self.select_service(service)

    def _find_home(self, variable: str) -> int:
        return int(self.document["homes"].get(variable, 1)) - 1

    @cached_property
    def _services_by_home(self) -> list[list[str]]:
        services = self.document["services"]
        return [self._add_profiles(services[home:]) for home in range(len(services))]

    @cached_property
    def _profile_by_service(self) -> dict[str, str]:
        return {service: self.find_profile(service) for service in self.services}

    def _order_by_profile(self, services: Sequence[str]) -> list[str]:
        """Return the names of these services in the strongest profile, then those in the next one, and so on."""
        return [_name_service(service, profile) for profile in reversed(self.profiles) for service in services]

    def is_profile_service(self, service: str) -> bool:
        """Whether a service is that of an active profile other than ``default``."""
        base, _, profile = service.rpartition("/")
        return base in self.document["services"] and profile in self.document["profiles"]

    def select_service(self, service: str) -> str:
        """Map an inherited profile's service to the selected profile's. Any other service is returned unchanged."""
        services = self.services
        if service not in services:
            return service
        index = services.index(service)
        return services[index - index % len(self.profiles)]

    def find_profile(self, service: str) -> str:
        """The active profile to which one of `services` belongs."""
        return self.profiles[-1 - self.services.index(service) % len(self.profiles)]

    def _add_profiles(self, services: Sequence[str]) -> list[str]:
        """Return each service's name in each active profile, highest precedence first."""
        return [
            _name_service(service, profile) for service in reversed(services) for profile in reversed(self.profiles)
        ]

    @property
    def may_prompt(self) -> bool:
        """Whether the profiles allow prompts."""
        return bool(self.document["prompt"])

    @property
    def needs_reason(self) -> bool:
        """Whether reading the values requires a reason."""
        return bool(self.document["reason"])

    @cached_property
    def declarations(self) -> Mapping[str, Declaration]:
        """By variable, in the order of the files."""
        return {name: Declaration(name, table) for name, table in self.document["secrets"].items()}

    @cached_property
    def variable_names(self) -> Mapping[str, str]:
        """The variables, by entry, whose value may also be stored under the variable's own name.

        An entry that the manifest names has no other name, and neither has one that could be mistaken for another.
        """
        entries = {declaration.entry for declaration in self.declarations.values()}
        by_entry: dict[str, list[str]] = {}
        for variable, declaration in self.declarations.items():
            if (
                declaration.entry == variable_to_entry_name(variable)
                and declaration.foreign_entry is None
                and variable not in entries
            ):
                by_entry.setdefault(declaration.entry, []).append(variable)
        return {entry: variables[0] for entry, variables in by_entry.items() if len(variables) == 1}

    def list_refs(self, declaration: Declaration, source: str, service: str | None = None) -> list[Ref]:
        """The entries of a source that may hold a variable, strongest first; in a service, its own name comes last.

        Args:
            service: the only one, if the source names one.
        """
        names = self.list_names(declaration, source)
        services = [service] if service else self.services_of(declaration.variable)
        return [Ref(service_name, name) for service_name in services for name in names]

    def list_names(self, declaration: Declaration, source: str) -> list[str]:
        """The names that `list_refs` has in each service."""
        if named := declaration.name_in_source(source):
            return [named]
        variable = self.variable_names.get(declaration.entry)
        return [declaration.entry, variable] if variable else [declaration.entry]

    def list_declarations(self, name: str) -> Sequence[Declaration]:
        """The declarations for which `is_entry_of` accepts a stored name."""
        return self._declarations_by_name.get(name, ())

    @cached_property
    def _declarations_by_name(self) -> Mapping[str, Sequence[Declaration]]:
        by_name: dict[str, list[Declaration]] = {}
        for declaration in self.declarations.values():
            for name in filter(None, {declaration.entry, self.variable_names.get(declaration.entry)}):
                by_name.setdefault(name, []).append(declaration)
        return by_name

    def is_entry_of(self, declaration: Declaration, name: str) -> bool:
        """Whether a stored name is that of a declaration's entry, in either spelling."""
        return name in (declaration.entry, self.variable_names.get(declaration.entry))

    def requires(self, declaration: Declaration) -> bool:
        """Whether a value is required by itself; for the members of a group, its rule decides."""
        return declaration.required and declaration.variable not in self._grouped

    @cached_property
    def _grouped(self) -> frozenset[str]:
        return frozenset(name for group in self.groups.values() for names in group.values() for name in names)

    @cached_property
    def sources(self) -> Mapping[str, Mapping[str, Any]]:
        """The keys of each source, including the built-in ones."""
        return self.document["sources"]  # type: ignore[no-any-return]

    @cached_property
    def reads_team(self) -> bool:
        """Whether one of the sources is a team file."""
        return any(table["kind"] == "team" for table in self.sources.values())

    @property
    def groups(self) -> Mapping[str, Mapping[str, Sequence[str]]]:
        """The rules over several declarations."""
        return self.document["groups"]  # type: ignore[no-any-return]

    @property
    def commands(self) -> Mapping[str, Mapping[str, Any]]:
        """The commands that `run @NAME` starts."""
        return self.document["commands"]  # type: ignore[no-any-return]

    @property
    def agents(self) -> Mapping[str, Any]:
        """The keys of ``[agents]``: what programs behind the broker get and reach."""
        return self.document.get("agents", {})  # type: ignore[no-any-return]

    @property
    def dotenvs(self) -> Sequence[DotenvTable]:
        """The ``[dotenv]`` tables, from the repository's root down to this project's folder."""
        return [DotenvTable(**table) for table in self.document.get("dotenv", ())]

    @property
    def members(self) -> Sequence[str]:
        """The folders of a monorepo's apps, absolute."""
        return self.document.get("members", ())  # type: ignore[no-any-return]

    @property
    def sync(self) -> Mapping[str, Mapping[str, str]]:
        """The settings of each sync remote."""
        return self.document["sync"]  # type: ignore[no-any-return]

    @property
    def scopes(self) -> Mapping[str, Sequence[str]]:
        """The variables that each scope sees."""
        return self.document["scopes"]  # type: ignore[no-any-return]

    def directory(self, table: str, name: str) -> str:
        """The directory of a file's relative paths and programs, for ``sources`` or ``secrets``; empty without any."""
        return str(self.document["directories"].get(f"{table}.{name}", ""))

    def origin(self, variable: str, key: str) -> Sequence[str]:
        """The places that set a key of a declaration, or of all, weakest first; the last one won.

        Empty for a key that no file sets.
        """
        origins = self.document["origins"]
        return origins.get(f"{variable}.{key}") or origins.get(f".{key}", ())  # type: ignore[no-any-return]

    def declared_at(self, variable: str) -> Sequence[str]:
        """The places at which files mention a declaration, weakest first."""
        return self.origin(variable, "")

    def find_writable_source(self, declaration: Declaration) -> str | None:
        """The source to which a new value goes: the first store of its chain that may be written.

        ``None`` for a value that is composed, that another program keeps, or whose chain has no such store.
        """
        return next(iter(self.list_writable_sources(declaration)), None)

    def list_writable_sources(self, declaration: Declaration) -> list[str]:
        """All stores of its chain that may be written, in order."""
        if declaration.compose is not None or declaration.foreign_entry is not None:
            return []
        sources = {item.source: self.sources[item.source] for item in declaration.chain}
        return [
            name
            for name, table in sources.items()
            if table["kind"] not in READ_ONLY_KINDS and not table.get("readonly")
        ]

    def truncate_chains(self, variables: Iterable[str], kinds: Sequence[str]) -> Manifest:
        """A copy in which each of these variables' chains ends with its first source of one of these kinds."""
        secrets = dict(self.document["secrets"])
        for variable in variables:
            declaration = self.declarations[variable]
            ends = (
                index + 1 for index, item in enumerate(declaration.chain) if self.sources[item.source]["kind"] in kinds
            )
            secrets[variable] = {**declaration.table, "chain": declaration.table["chain"][: next(ends, None)]}
        return Manifest({**self.document, "secrets": secrets}, self.was_shared)

    def find_violated_groups(self, present: Iterable[str], visible: Sequence[str] | None = None) -> list[ViolatedGroup]:
        """The groups whose rule does not hold.

        Args:
            present: the variables that have a value.
            visible: the variables that count; without this, all.
        """
        present_names = set(present)
        broken = []
        for name, group in self.groups.items():
            for rule, names in group.items():
                members = [variable for variable in names if visible is None or variable in visible]
                count = sum(member in present_names for member in members)
                if members and not _RULES[rule](count, len(members)):
                    broken.append(
                        ViolatedGroup(name, rule, members, [member for member in members if member in present_names])
                    )
        return broken


def _name_service(service: str, profile: str) -> str:
    return service if profile == DEFAULT_PROFILE else f"{service}/{profile}"


_RULES: Final[Mapping[str, Any]] = {
    "exactly_one": lambda count, all_: count == 1,
    "at_least_one": lambda count, all_: count >= 1,
    "at_most_one": lambda count, all_: count <= 1,
    "all_or_none": lambda count, all_: count in (0, all_),
}
_RULE_LABELS: Final = {
    "exactly_one": "exactly one",
    "at_least_one": "at least one",
    "at_most_one": "at most one",
    "all_or_none": "all or none",
}
