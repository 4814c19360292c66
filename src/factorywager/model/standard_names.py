"""The seven standard secret names of the default service, and their environment variables."""

from typing import Final

from .ref import variable_to_entry_name
from .settings import DEFAULT_SERVICE

SERVICE: Final = DEFAULT_SERVICE

API_TOKEN: Final = "tier-api-token"  # noqa: S105 - a name, not a token
JWT_KEY: Final = "jwt-signing-key"
DATABASE_ENTRIES: Final = ("db-host", "db-port", "db-user", "db-password", "db-database")

NAME_OF_VARIABLE: Final = frozendict(
    {
        "TIER_API_TOKEN": API_TOKEN,
        "DATABASE_HOST": "db-host",
        "DATABASE_PORT": "db-port",
        "DATABASE_USER": "db-user",
        "DATABASE_PASSWORD": "db-password",
        "DATABASE_NAME": "db-database",
        "JWT_SECRET": JWT_KEY,
    }
)

MIGRATED_DATABASE_ENTRIES: Final = tuple(
    variable_to_entry_name(variable) for variable, name in NAME_OF_VARIABLE.items() if name in DATABASE_ENTRIES
)
"""The names that `name_for_variable` gives to `DATABASE_ENTRIES` in every other service, in the same order."""

LOGIN_VARIABLES: Final = {
    name: name.upper().replace("-", "_") for name in (*DATABASE_ENTRIES, *MIGRATED_DATABASE_ENTRIES)
}
"""Both names of each part of a database login in a project's service, with their variables."""

_VARIABLE_OF_NAME = {name: variable for variable, name in NAME_OF_VARIABLE.items()}


def name_for_variable(service: str, variable: str) -> str:
    """Return the secret's name for an environment variable.

    The default service uses the standard names; everything else follows `variable_to_entry_name`. `variable_for_name`
    is the inverse for variables made of capitals, digits and single underscores.
    """
    known = NAME_OF_VARIABLE.get(variable) if service == SERVICE else None
    return known or variable_to_entry_name(variable)


def variable_for_name(service: str, name: str) -> str:
    """Return a secret's variable: the standard one in the default service, else upper case with underscores."""
    known = _VARIABLE_OF_NAME.get(name) if service == SERVICE else None
    return known or name.upper().replace("-", "_").replace(".", "_")


def variables_for_name(service: str, name: str) -> tuple[str, ...]:
    """`variable_for_name`, and the name's variable in the default service, which version 1.3 read in every service."""
    return tuple(dict.fromkeys((variable_for_name(service, name), variable_for_name(SERVICE, name))))
