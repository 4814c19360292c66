"""The environment variables that decide which profile, store and network `fw` uses.

Coding agents remove most variables before they start an MCP server.  `fw agent install codex` asks Codex to keep these,
and `running.agent_variables` reads them from the agent's own environment.
"""

from typing import Final

from .settings import BROKER_ENV, SETTINGS

_SYSTEM: Final = """
DBUS_SESSION_BUS_ADDRESS DISPLAY WAYLAND_DISPLAY XDG_RUNTIME_DIR XDG_CACHE_HOME XDG_CONFIG_HOME XDG_DATA_HOME
XDG_STATE_HOME SYSTEMROOT APPDATA LOCALAPPDATA
"""
_NETWORK: Final = """
HTTPS_PROXY https_proxy HTTP_PROXY http_proxy ALL_PROXY all_proxy NO_PROXY no_proxy NODE_USE_ENV_PROXY SSL_CERT_FILE
SSL_CERT_DIR CURL_CA_BUNDLE REQUESTS_CA_BUNDLE NODE_EXTRA_CA_CERTS
"""
# Which server and account a remote store uses.  None of them holds a credential.
_STORES: Final = """
AWS_PROFILE AWS_DEFAULT_PROFILE AWS_REGION AWS_DEFAULT_REGION AWS_CONFIG_FILE AWS_SHARED_CREDENTIALS_FILE AWS_CA_BUNDLE
AWS_ENDPOINT_URL AWS_ENDPOINT_URL_SECRETS_MANAGER AWS_ENDPOINT_URL_SSM AZURE_AUTHORITY_HOST AZURE_CLIENT_ID
AZURE_CONFIG_DIR AZURE_KEYVAULT_URL AZURE_TENANT_ID BAO_ADDR BAO_AGENT_ADDR BAO_CACERT BAO_NAMESPACE BAO_TOKEN_PATH
VAULT_ADDR VAULT_AGENT_ADDR VAULT_CACERT VAULT_NAMESPACE CLOUDSDK_CONFIG GOOGLE_APPLICATION_CREDENTIALS
GOOGLE_CLOUD_PROJECT CONJUR_ACCOUNT CONJUR_APPLIANCE_URL CONJUR_AUTHN_LOGIN CONJUR_CERT_FILE DOPPLER_API_HOST
DOPPLER_CONFIG DOPPLER_PROJECT INFISICAL_API_URL INFISICAL_DOMAIN INFISICAL_PROJECT_ID KUBECONFIG OP_CONNECT_HOST
OP_VAULT GNUPGHOME PASSWORD_STORE_DIR
"""
# All variables of the remote stores and of the programs that command stores run, including their credentials.
_STORE_PREFIXES: Final = (
    *("AWS_", "AZURE_", "BAO_", "VAULT_", "CLOUDSDK_", "GOOGLE_CLOUD_", "CONJUR_", "DOPPLER_", "INFISICAL_", "OP_"),
    *(
        "KUBERNETES_",
        "POD_NAMESPACE",
        "BW_",
        "BWS_",
        "BITWARDENCLI_",
        "GOPASS_",
        "PASSAGE_",
        "PASSWORD_STORE_",
        "SOPS_",
    ),
)

# The variables that an agent's configuration may forward: no credential, because the agent's commands inherit them.
FORWARDED_VARIABLES: Final = (
    *(setting.variable for setting in SETTINGS),
    BROKER_ENV,
    *f"{_SYSTEM}{_NETWORK}{_STORES}".split(),
)


def is_store_variable(name: str) -> bool:
    """Whether a remote store or its command-line tool reads this variable."""
    return name.startswith(_STORE_PREFIXES)
