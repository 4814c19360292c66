"""`LeaseRecord`: the lease that a source in the manifest describes. The `leases` add-on obtains it."""

from collections.abc import Callable, Mapping
from typing import Any, Final, NamedTuple

from factorywager.flow import Deadline, Flow
from factorywager.model import Secret
lazy from factorywager.stores.openbao.access import read_bao_variable

ISSUERS: Final = {
    "aws": ("AWS", "role"),
    "azure": ("Azure", "resource"),
    "github": ("GitHub", "account"),
    "google": ("Google Cloud", "account"),
    "kubernetes": ("Kubernetes", "account"),
}
"""The issuers that have a table of their own in a source: the display name, and the key that identifies the lease."""


class LeaseRecord(NamedTuple):
    """Everything needed to find a lease again. It holds no value.

    Attributes:
        source: the name of its source in the manifest.
        project: the project's name.
        kind: the kind of issuer: ``openbao``, ``command``, or one of `ISSUERS`.
        means: the issuer's configuration: everything it needs besides the key.
        holder: the name of the lock file of the run that holds this lease.
    """

    source: str
    project: str
    kind: str
    means: Mapping[str, Any]
    holder: str = ""

    @property
    def place(self) -> str:
        """The lease's origin, for messages."""
        if self.kind in ("openbao", "command"):
            return str(self.means["path"] if self.kind == "openbao" else self.means["argv"][0])
        issuer, key = ISSUERS[self.kind]
        return f"{issuer} {self.means.get(key, '')}".rstrip()


type AuthLookup = Callable[[str, Deadline], Flow[Secret | None]]
"""The credential that the source's table ``auth`` names by a key, such as ``key``; ``None`` if it names none."""


def build_lease_record(
    source: str, project: str, source_keys: Mapping[str, Any], directory: str, environment: Mapping[str, str]
) -> LeaseRecord:
    """The lease that a source of a project's file describes; it is not obtained yet.

    Args:
        source_keys: the source's table, which has one issuer; spans of time are seconds there.
        directory: that of the file.
    """
    if "command" in source_keys:
        return LeaseRecord(source, project, "command", {"argv": source_keys["command"], "directory": directory})
    if "path" in source_keys:
        return LeaseRecord(
            source,
            project,
            "openbao",
            build_openbao_config(source_keys["path"], environment, source_keys.get("request")),
        )
    kind = next(issuer for issuer in ISSUERS if issuer in source_keys)
    return LeaseRecord(source, project, kind, source_keys[kind])


# The settings that lead to a server; none is secret.
_CONNECTION_SETTINGS: Final = (
    *("ADDR", "AGENT_ADDR", "NAMESPACE", "CLIENT_CERT", "CLIENT_KEY"),
    *("CACERT", "CACERT_BYTES", "CAPATH", "TLS_SERVER_NAME"),
)
CREATE_TOKEN_PATH: Final = "auth/token/create"  # noqa: S105


def build_openbao_config(
    path: str, environment: Mapping[str, str], request: Mapping[str, Any] | None = None
) -> dict[str, Any]:
    """The data that finds the server again, even from an environment that names a different one.

    Args:
        path: where the server issues credentials: ``database/creds/ROLE``, or ``openbao://HOST/database/creds/ROLE``.
        request: the data to write to this path; ``None`` if it is read instead.
    """
    if request is None and CREATE_TOKEN_PATH in path:
        request = {}
    return {
        "path": path,
        "request": request,
        "reached": {f"BAO_{name}": read_bao_variable(name, environment) or "" for name in _CONNECTION_SETTINGS},
    }
