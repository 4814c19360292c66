"""A connection that fails only when it is used.

Django reads ``DATABASES`` for every command, and creates a connection to import any model, also for ``collectstatic``.
"""

from typing import Any, NoReturn

from django.core.exceptions import ImproperlyConfigured
from django.db.backends.dummy import base as dummy


def DatabaseWrapper(settings: dict[str, Any], alias: str) -> Any:  # noqa: N802 - Django calls this name
    """Return a connection that raises `ImproperlyConfigured`, with the ``REASON`` in its settings."""

    def fail(*_: object, **__: object) -> NoReturn:
        raise ImproperlyConfigured(settings["REASON"])

    # Django's own stand-in would blame the settings, pass `check --database`, and pretend to create a test database.
    connection = dummy.DatabaseWrapper(settings, alias)
    connection.ensure_connection = connection._cursor = connection._set_autocommit = fail
    connection.ops.quote_name = connection.client.runshell = connection.introspection.get_table_list = fail
    connection.validation.check = connection.creation.create_test_db = fail
    return connection
