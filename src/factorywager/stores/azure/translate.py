"""Parse Azure Key Vault's responses and translate its errors."""

import re
from collections.abc import Mapping
from typing import Any, Final
from urllib.parse import urlsplit

from factorywager.errors import AccessDeniedError, AuthenticationError, ConflictError
from factorywager.stores.rest import RestResponse, ServiceErrors

STORE: Final = "azure"
PUBLIC_CLOUD_RESOURCE: Final = "https://vault.azure.net"
"""The resource of tokens in the public cloud."""
_CLOUDS: Final = frozenset({"vault.azure.net", "vault.azure.cn", "vault.usgovcloudapi.net", "vault.microsoftazure.de"})
_RESOURCE: Final = re.compile(r'\b(?:resource|scope)="https://([A-Za-z0-9.-]+)(?:/\.default|/)?"')


def parse_response(status: int, raw: bytes | bytearray) -> RestResponse:
    return RestResponse.parse(status, raw, _read_error_code)


def is_absent(response: RestResponse) -> bool:
    """Whether there is no such secret, or it is disabled."""
    return response.status == 404 or response.kind == "SecretDisabled"


def is_deleted(response: RestResponse) -> bool:
    """Whether the name is taken by a secret that can be recovered, or that is just being recovered or deleted."""
    return response.status == 409


def _read_error_code(error: Mapping[str, Any]) -> object:
    inner = error.get("innererror")
    return (inner if isinstance(inner, dict) else error).get("code")


def parse_resource(challenge: str, vault: str) -> str:
    """Return the token resource that a vault names in its ``WWW-Authenticate`` header.

    It has to be one of Microsoft's clouds for Key Vaults, or a domain that the vault is in: no other server gets a
    token for further resources of the user.

    Args:
        vault: its address.
    """
    match = _RESOURCE.search(challenge)
    host = f".{urlsplit(vault).hostname}"
    if match is None or not (match[1] in _CLOUDS or host.endswith(f".{match[1]}")):
        return PUBLIC_CLOUD_RESOURCE
    return f"https://{match[1]}"


translate: Final = ServiceErrors(
    STORE,
    "the Key Vault",
    {
        401: (AuthenticationError, "the Key Vault rejected your credentials", "run `az login`"),
        403: (
            AccessDeniedError,
            "permission denied by the Key Vault's access policies or firewall",
            "ask for the role Key Vault Secrets User (to read) or Key Vault Secrets Officer (to write)",
        ),
        409: (
            ConflictError,
            "a soft-deleted secret is still using this name",
            "run `az keyvault secret recover` to restore it",
        ),
    },
    rejected_hint="check the Key Vault's diagnostic logs for the reason",
)
