"""The shared implementation of `migrate_from_env_file`."""

import os

from factorywager.errors import ArgumentTypeError, BestPracticeWarning, warn
from factorywager.flow import Flow
from factorywager.model import standard_names
from factorywager.model.op_references import has_op_reference
from factorywager.model.reference import is_reference
from factorywager.model.settings import Settings

from .arguments import read_values
from .secrets_base import SecretsBase


def migrate_variables(secrets: object, make_secrets: type[SecretsBase]) -> Flow[dict[str, str]]:
    """Store the standard variables through ``secrets``, or else in the default store with `fw`'s history."""
    if isinstance(secrets, SecretsBase):
        return (yield from _store_variables(secrets))
    if secrets is not None:
        raise ArgumentTypeError(
            "Expected 'secrets' to be a Secrets or AsyncSecrets object",
            hint="this function reads the environment; to migrate a file, run `fw secret migrate FILE`",
        )
    default = make_secrets(history=Settings.current().history is not False)
    try:
        return (yield from _store_variables(default))
    finally:
        default._close()


def _store_variables(secrets: SecretsBase) -> Flow[dict[str, str]]:
    present = [variable for variable in standard_names.NAME_OF_VARIABLE if os.environ.get(variable)]
    if not present and os.path.isfile(".env"):
        warn(
            "nothing was migrated, as none of the variables is set; load .env first, or run `fw secret migrate`",
            BestPracticeWarning,
        )
    names = {variable: standard_names.NAME_OF_VARIABLE[variable] for variable in present if _has_value(variable)}
    if names:
        values = read_values({name: os.environ[variable] for variable, name in names.items()})
        yield from secrets.operations.set_many(secrets._service or standard_names.SERVICE, values)
    return names


def _has_value(variable: str) -> bool:
    """Return whether a variable is not a reference, which could replace the very secret that it refers to."""
    return not is_reference(os.environ[variable]) and not has_op_reference(os.environ[variable])
