"""`ValueOrigins`: whose value a variable has in a profile, judged by everything that it is built from."""

from collections.abc import Collection
from contextlib import closing
from functools import cached_property
from typing import TYPE_CHECKING, Literal, NamedTuple, get_args

from factorywager.project.inventory import ValueLocation, take_inventory
from factorywager.project.manifest.compiled import DEFAULT_PROFILE
from factorywager.project.outcome import ValueOutcome, ValueStatus

from .variable_inputs import collect_inputs, find_deciding_file, has_sample_line, is_built_by_line, is_secret

if TYPE_CHECKING:
    from factorywager.flow import Flow
    from factorywager.project.dotenv.layout import DotenvFile
    from factorywager.project.manifest.compiled import Manifest
    from factorywager.project.resolver import Resolver

ValueOrigin = Literal["profile", "inherited", "environment", "dotenv"]  # most trusted first


class OutsideSource(NamedTuple):
    """Where a value comes from that is not the selected profile's own.

    Attributes:
        kind: a weaker profile's secret or stored setting, the manifest's default, the shell, a dotenv line, or
            a dotenv line that builds a secret (``template``).
        path: the file of that line.
    """

    kind: Literal["inherited", "default", "environment", "dotenv", "template"]
    path: str = ""


class ValueOrigins:
    """Call `locate_inputs` first.

    Args:
        names: further variables, for `find_outside_source`, which needs no outcome.

    Attributes:
        inputs: each variable and all that it is built from.
    """

    def __init__(self, resolver: Resolver, outcomes: Collection[ValueOutcome], names: Collection[str] = ()) -> None:
        self._outcomes = {outcome.name: outcome for outcome in outcomes}
        self.inputs = {name: collect_inputs(resolver, name) for name in (*self._outcomes, *names)}
        self._resolver = resolver
        self._manifest = resolver.manifest
        self._places: dict[str, list[ValueLocation]] = {}
        self._used: dict[str, ValueLocation] = {}
        self._shared: set[tuple[str, str]] = set()

    def locate_inputs(self) -> Flow[None]:
        resolver = self._resolver
        names = {name for group in self.inputs.values() for name in group if self._is_stored(name)}
        inventory = yield from take_inventory(resolver, names, everywhere=False, callers_first=False)
        self._places = {name: inventory.list_places(name) for name in names}
        self._used = {place.variable: place for place in inventory.places if place.is_used}
        # The service shows whose an entry is. Any other place is inherited if the weaker profiles read it too.
        rest = [name for name, place in self._used.items() if not self._is_project_entry(place)]
        if rest and (weaker := self._manifest.profiles[:-1]):
            with closing(resolver.open_profiles(resolver.project.directory, weaker)) as other:
                inventory = yield from take_inventory(other, rest, everywhere=False, callers_first=False)
                self._shared = {(place.variable, place.description) for place in inventory.places}

    def list_places(self, name: str) -> dict[str, list[ValueLocation]]:
        """Return the places of each declared secret among a variable's inputs."""
        declared = self._manifest.declarations
        return {
            part: self._places[part] for part in self.inputs[name] if part in self._places and declared[part].secret
        }

    def find_origin(self, name: str) -> ValueOrigin:
        """Return the least trusted origin among a variable's secrets, or without any, that of its line."""
        origins = [self._classify_input(secret) for secret in self.list_secrets(name)]
        return max(origins, key=get_args(ValueOrigin).index, default=self._classify_template(name))

    def list_secrets(self, name: str) -> list[str]:
        """Return the secrets among a variable's inputs that are not built from others, nor left out of its value."""
        resolver = self._resolver
        secrets = [part for part in self.inputs[name] if is_secret(resolver, part) and not self._is_template(part)]
        if not self._outcomes[name].is_present:
            return secrets
        return [secret for secret in secrets if secret == name or not self._is_blank(secret)]

    def list_own_secrets(self, name: str) -> list[str]:
        return [secret for secret in self.list_secrets(name) if self._classify_input(secret) == "profile"]

    def list_inherited(self, name: str) -> list[str]:
        """Return the inputs whose value or line is that of a weaker profile. The variable may be one."""
        if not self._manifest.has_selected_profile:
            return []
        return [part for part in self.inputs[name] if self._is_inherited(part)]

    def find_outside_source(self, name: str) -> OutsideSource | None:
        """Return where one of the `inputs` comes from; ``None`` if it is the profile's own, or has no value."""
        if self._classify_input(name) == "environment":
            return OutsideSource("environment")
        if not self._is_inherited(name):
            return None
        if self._resolver.dotenv.find_disabling_file(name):
            return None
        # Wherever a secret is written now, the profile's own belongs in the store, and not in its committed file.
        if is_secret(self._resolver, name) and not self._is_template(name):
            return OutsideSource("inherited")
        if file := find_deciding_file(self._resolver, name):
            has_secret = any(is_secret(self._resolver, part) for part in collect_inputs(self._resolver, name))
            return OutsideSource("template" if has_secret else "dotenv", file.path)
        return OutsideSource("inherited" if name in self._used else "default")

    def list_unset(self, name: str) -> list[str]:
        """Return the inputs that no source, line or default gives a value."""
        return [part for part in self.inputs[name] if self._is_unset(part)]

    def is_own(self, name: str) -> bool:
        """Whether the profile has a value, a line or a need of its own for a variable, or for one of its secrets."""
        if is_built_by_line(self._resolver, name) and self._classify_template(name) == "profile":
            return self._outcomes[name].status is not ValueStatus.MISSING_OPTIONAL or bool(self.list_own_secrets(name))
        is_needed = self._outcomes[name].status is not ValueStatus.MISSING_OPTIONAL
        return any(self._is_own_secret(secret, is_needed=is_needed) for secret in self.list_secrets(name))

    def _is_own_secret(self, name: str, *, is_needed: bool) -> bool:
        resolver = self._resolver
        origin = self._classify_input(name)
        if origin == "dotenv":
            if any(self._is_own_entry(place) for place in self._places.get(name, ())):
                return True
            file = resolver.dotenv.find_disabling_file(name) or find_deciding_file(resolver, name)
            return self._is_own_file(file) and not has_sample_line(resolver, name)

        if not self._is_unset(name):
            return origin == "profile"
        if not is_needed or not self._manifest.requires(self._manifest.declarations[name]):
            return False

        layout = resolver.dotenv.layout_by_variable.get(name)
        if self._is_own_file(layout.find_primary_file(name) if layout else None):
            return True
        development = self._development.declarations.get(name)
        return development is None or not self._development.requires(development)

    def _classify_input(self, name: str) -> ValueOrigin:
        resolver = self._resolver
        if find_deciding_file(resolver, name) or resolver.dotenv.find_disabling_file(name):
            return "dotenv"
        place = self._used.get(name)
        if place is None:
            return "inherited"
        if place.kind == "env":
            return "environment"
        if place.kind == "command" and name in self._outcomes and self._outcomes[name].source != place.description:
            return "inherited"  # the command had no value, so it is a later source's
        if place.ref is not None and self._manifest.select_service(place.ref.service) != place.ref.service:
            return "inherited"
        return "inherited" if (name, place.description) in self._shared else "profile"

    def _classify_template(self, name: str) -> ValueOrigin:
        file = find_deciding_file(self._resolver, name)
        return "profile" if file is None or self._is_own_file(file) else "inherited"

    def _is_inherited(self, name: str) -> bool:
        if (file := find_deciding_file(self._resolver, name)) is not None:
            return not self._is_own_file(file)
        if name in self._used or self._is_unset(name) or not self._is_stored(name):
            return name in self._used and self._classify_input(name) == "inherited"
        development = self._development.declarations.get(name)
        return development is not None and development.default == self._manifest.declarations[name].default

    def _is_unset(self, name: str) -> bool:
        resolver = self._resolver
        if name in self._used or find_deciding_file(resolver, name) or resolver.dotenv.find_disabling_file(name):
            return False
        declaration = self._manifest.declarations.get(name)
        if declaration is None:
            return True
        return declaration.compose is None and (declaration.default is None or not resolver.may_default(declaration))

    def _is_blank(self, name: str) -> bool:
        file = find_deciding_file(self._resolver, name)
        return self._is_unset(name) if file is None else file.lines[name].is_empty

    def _is_stored(self, name: str) -> bool:
        return name in self._manifest.declarations and self._manifest.declarations[name].compose is None

    def _is_template(self, name: str) -> bool:
        is_composed = name in self._manifest.declarations and not self._is_stored(name)
        return is_composed or is_built_by_line(self._resolver, name)

    def _is_own_file(self, file: DotenvFile | None) -> bool:
        return file is not None and (file.mode or DEFAULT_PROFILE) == self._manifest.profiles[-1]

    def _is_project_entry(self, place: ValueLocation) -> bool:
        return place.ref is not None and place.ref.service in self._manifest.services

    def _is_own_entry(self, place: ValueLocation) -> bool:
        return place.ref is not None and self._manifest.select_service(place.ref.service) == place.ref.service

    @cached_property
    def _development(self) -> Manifest:
        with closing(self._resolver.open_profiles(self._resolver.project.directory, [DEFAULT_PROFILE])) as other:
            return other.manifest
