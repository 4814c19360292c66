"""The environment variables that tell each store where its secrets are, and those that hold its credentials."""

from collections.abc import Sequence
from typing import Final, NamedTuple


class StoreVariables(NamedTuple):
    """The variables of one store, and of the libraries and programs that log in for it.

    Attributes:
        settings: these hold no credential, unless one is a URL with a password.
        paths: settings that name a file or a folder.
        credentials: these must not be written to a file.
    """

    settings: Sequence[str] = ()
    paths: Sequence[str] = ()
    credentials: Sequence[str] = ()


def _declare(settings: str = "", paths: str = "", credentials: str = "") -> StoreVariables:
    return StoreVariables(settings.split(), paths.split(), credentials.split())


def _join(*parts: StoreVariables) -> StoreVariables:
    return StoreVariables(*([name for names in column for name in names] for column in zip(*parts, strict=True)))


def _add_prefixes(variables: StoreVariables, *prefixes: str) -> StoreVariables:
    return StoreVariables(*([prefix + name for prefix in prefixes for name in names] for names in variables))


_NETWORK: Final = _declare(
    "HTTPS_PROXY https_proxy HTTP_PROXY http_proxy ALL_PROXY all_proxy NO_PROXY no_proxy",
    "SSL_CERT_FILE SSL_CERT_DIR CURL_CA_BUNDLE REQUESTS_CA_BUNDLE",
)
_AWS: Final = _declare(
    """AWS_PROFILE AWS_DEFAULT_PROFILE AWS_REGION AWS_DEFAULT_REGION AWS_ENDPOINT_URL AWS_ENDPOINT_URL_SECRETS_MANAGER
    AWS_ENDPOINT_URL_SSM AWS_ENDPOINT_URL_STS AWS_IGNORE_CONFIGURED_ENDPOINT_URLS AWS_USE_FIPS_ENDPOINT
    AWS_USE_DUALSTACK_ENDPOINT AWS_STS_REGIONAL_ENDPOINTS AWS_ROLE_ARN AWS_ROLE_SESSION_NAME AWS_EC2_METADATA_DISABLED
    AWS_EC2_METADATA_SERVICE_ENDPOINT AWS_EC2_METADATA_SERVICE_ENDPOINT_MODE""",
    "AWS_CONFIG_FILE AWS_SHARED_CREDENTIALS_FILE AWS_CA_BUNDLE AWS_WEB_IDENTITY_TOKEN_FILE",
    # The address of a container's credentials ends with its session.
    """AWS_ACCESS_KEY_ID AWS_SECRET_ACCESS_KEY AWS_SESSION_TOKEN AWS_CONTAINER_CREDENTIALS_FULL_URI
    AWS_CONTAINER_CREDENTIALS_RELATIVE_URI""",
)
_OPENBAO: Final = _declare(
    """ADDR AGENT_ADDR NAMESPACE CACERT_BYTES TLS_SERVER_NAME PROXY_ADDR HTTP_PROXY AUTH_METHOD AUTH_ROLE AUTH_PATH""",
    "CACERT CAPATH CLIENT_CERT CLIENT_KEY TOKEN_PATH CONFIG_PATH",
    "TOKEN WRAPPING_TOKEN ROLE_ID SECRET_ID USERNAME PASSWORD ID_TOKEN CLIENT_CERT_BYTES CLIENT_KEY_BYTES HEADERS MFA",
)
_SERVERS: Final = {
    "aws": _AWS,
    "ssm": _AWS,
    "openbao": _add_prefixes(_OPENBAO, "BAO_", "VAULT_"),
    "gcp": _declare(
        """GOOGLE_CLOUD_PROJECT GCLOUD_PROJECT GOOGLE_CLOUD_QUOTA_PROJECT CLOUDSDK_CORE_PROJECT
        CLOUDSDK_ACTIVE_CONFIG_NAME CLOUDSDK_BILLING_QUOTA_PROJECT CLOUDSDK_API_ENDPOINT_OVERRIDES_SECRETMANAGER
        GOOGLE_EXTERNAL_ACCOUNT_ALLOW_EXECUTABLES""",
        "GOOGLE_APPLICATION_CREDENTIALS CLOUDSDK_CONFIG CLOUDSDK_CORE_CUSTOM_CA_CERTS_FILE",
        "CLOUDSDK_AUTH_ACCESS_TOKEN",
    ),
    "azure": _declare(
        "AZURE_KEYVAULT_URL AZURE_AUTHORITY_HOST AZURE_TENANT_ID AZURE_CLIENT_ID",
        "AZURE_CONFIG_DIR",
        "AZURE_CLIENT_SECRET",
    ),
    "onepassword": _declare("OP_CONNECT_HOST OP_VAULT", credentials="OP_CONNECT_TOKEN"),
    "conjur": _declare(
        "CONJUR_APPLIANCE_URL CONJUR_ACCOUNT CONJUR_AUTHN_LOGIN CONJUR_SSL_CERTIFICATE",
        "CONJUR_CERT_FILE",
        "CONJUR_AUTHN_API_KEY",
    ),
    "doppler": _declare("DOPPLER_API_HOST DOPPLER_PROJECT DOPPLER_CONFIG", credentials="DOPPLER_TOKEN"),
    "infisical": _declare(
        "INFISICAL_DOMAIN INFISICAL_API_URL INFISICAL_PROJECT_ID INFISICAL_UNIVERSAL_AUTH_CLIENT_ID",
        credentials="INFISICAL_TOKEN INFISICAL_UNIVERSAL_AUTH_CLIENT_SECRET",
    ),
}
_PROGRAMS: Final = _declare(
    "KUBERNETES_SERVICE_HOST KUBERNETES_SERVICE_PORT POD_NAMESPACE OP_ACCOUNT",
    """KUBECONFIG GNUPGHOME PASSWORD_STORE_DIR GOPASS_CONFIG GOPASS_HOMEDIR PASSAGE_DIR PASSAGE_IDENTITIES_FILE
    BITWARDENCLI_APPDATA_DIR OP_CONFIG_DIR SOPS_AGE_KEY_FILE SOPS_CONFIG""",
)


def has_known_variables(store: str) -> bool:
    """Whether `list_variables` is complete. Another program, such as kubectl, or a plugin may read any variable."""
    return store in _SERVERS


def is_network_variable(name: str) -> bool:
    """Whether a variable only says how to reach a server, and so selects no account."""
    return name in (*_NETWORK.settings, *_NETWORK.paths)


def list_variables(store: str) -> StoreVariables:
    """Return the variables of a store that is not on this machine, or that runs a program."""
    if store in _SERVERS:
        return _join(_SERVERS[store], _NETWORK)
    # Such a program may log in to any of the servers, as kubectl's plugins do, or to none.
    return _join(*_SERVERS.values(), _PROGRAMS, _NETWORK)._replace(credentials=())
