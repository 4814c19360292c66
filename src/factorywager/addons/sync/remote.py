"""`SyncRemote`: a ``[sync.NAME]`` table of the manifest, which pairs a local service with a remote one."""

from collections.abc import Mapping
from typing import Final, NamedTuple

from factorywager.errors import ArgumentValueError, NotFoundError
from factorywager.model.suggestions import suggest_name
from factorywager.project.manifest.compiled import Manifest

_HINT: Final = 'add a [sync.NAME] table, for example with store = "openbao://HOST/MOUNT"'


class SyncRemote(NamedTuple):
    """A remote: the two services that are kept in sync, and how.

    Attributes:
        identity: the same for all users of the manifest; it marks the entries that the remote maintains.
        store: the other store, as ``--store`` names it.
        here, there: the services.
        prefix: the beginning of each name there.
        pulls, pushes: which way changes go.
        deletes: whether deletions are carried over without being asked for.
    """

    name: str
    identity: str
    store: str
    here: str
    there: str
    prefix: str = ""
    pulls: bool = True
    pushes: bool = True
    deletes: bool = False

    @property
    def key(self) -> str:
        """The name of its records, which each profile has for itself, as it has other entries."""
        return f"{self.identity}/{self.here}"


def read_remotes(manifest: Manifest, service: str) -> Mapping[str, SyncRemote]:
    """The remotes of a project, by name.

    Args:
        service: where the entries are in the store in use.

    Raises:
        ArgumentValueError: two remotes have an entry in common: each would undo the other's changes.
    """
    remotes: dict[str, SyncRemote] = {}
    for name, config in manifest.sync.items():
        direction = config.get("direction", "both")
        new = SyncRemote(
            name=name,
            identity=f"{manifest.project}/{name}",
            store=config["store"],
            here=service,
            there=config.get("service", service),
            prefix=config.get("prefix", ""),
            pulls=direction != "push",
            pushes=direction != "pull",
            deletes=config.get("delete") == "both",
        )

        for other in remotes.values():
            near = new.prefix.startswith(other.prefix) or other.prefix.startswith(new.prefix)
            if near and (new.store, new.there) == (other.store, other.there):
                raise ArgumentValueError(
                    f"sync.{other.name} and sync.{name} cover the same secrets",
                    hint="give each remote its own `service` or `prefix`, or remove one",
                )
        remotes[name] = new
    return remotes


def select_remote(remotes: Mapping[str, SyncRemote], name: str | None) -> SyncRemote:
    """Return the remote of that name; without a name, the only one.

    Raises:
        NotFoundError: there is none.
        ArgumentValueError: there are several.
    """
    if name is None and len(remotes) > 1:
        raise ArgumentValueError("the project has more than one remote", hint=f"specify one of: {', '.join(remotes)}")
    if not remotes:
        raise NotFoundError("no remotes are declared in factorywager.toml", hint=_HINT)
    if name is not None and name not in remotes:
        near = suggest_name(name, remotes)
        hint = f"did you mean `{near}`?" if near else f"specify one of: {', '.join(remotes)}"
        raise NotFoundError("no remote with that name in factorywager.toml", hint=hint)
    return remotes[name or next(iter(remotes))]
