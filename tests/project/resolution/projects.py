"""Projects that tests make of a text, and a memory store behind them."""

from collections.abc import Callable, Mapping, Sequence
from typing import Any

from factorywager.flow.blocking import run
from factorywager.model import Ref, Secret
from factorywager.operations import Operations
from factorywager.project.manifest.compiled import Manifest
from factorywager.project.manifest.effective import compile_files
from factorywager.project.manifest.merging import ManifestLayer
from factorywager.project.manifest.problem import ManifestProblem
from factorywager.project.manifest.tree import parse_manifest
from factorywager.project.outcome import ValueOutcome
from factorywager.project.project import Project
from factorywager.project.resolver import Resolver
from factorywager.stores.memory import MemoryStore

HEAD = '[project]\nname = "shop"\n'


def manifest(text: str, named: Sequence[str] = ()) -> Manifest:
    tree = parse_manifest((HEAD + text).encode(), "factorywager.toml")
    assert not isinstance(tree, ManifestProblem), tree
    made, problems = compile_files([ManifestLayer(tree, "project")], named, (1, 4, 0))
    assert made is not None, "\n".join(map(str, problems))
    return made


class ResolverProject:
    """A project, its store, and its environment.

    Args:
        text: the project's file, below its head.
        entries: what the store holds, by ``service/name`` or by a name of the service ``shop``.
    """

    def __init__(
        self,
        text: str,
        entries: Mapping[str, str] | None = None,
        environment: Mapping[str, str] | None = None,
        *,
        named: Sequence[str] = (),
        root: str = "/nowhere",
        ask: Callable[[Any], Secret] | None = None,
        allowed: bool = False,
        store: Any = None,
        timeout: float | None = 30.0,
    ) -> None:
        self.store = MemoryStore() if store is None else store
        self.operations = Operations(self.store, timeout=timeout)
        for name, value in (entries or {}).items():
            service, _, entry = name.rpartition("/")
            run(self.operations.set(Ref(service or "shop", entry), Secret(value)))
        self.project = Project(root, manifest(text, named), "0", ())
        self.resolver = Resolver(
            self.project,
            self.operations,
            environment=environment or {},
            ask=ask,
            allowed=lambda: allowed,
            timeout=timeout,
        )

    def outcomes(self, *names: str, **how: bool) -> dict[str, ValueOutcome]:
        return run(self.resolver.resolve_all(names or None, **how))

    def values(self, *names: str, **how: bool) -> dict[str, str | None]:
        outcomes = self.outcomes(*names, **how)
        return {name: each.value.reveal() if each.value is not None else None for name, each in outcomes.items()}

    def statuses(self, *names: str, **how: bool) -> dict[str, str]:
        return {name: str(each.status) for name, each in self.outcomes(*names, **how).items()}

    def stored(self, name: str, service: str = "shop") -> str | None:
        value = run(self.operations.get(Ref(service, name)))
        return None if value is None else value.reveal()
