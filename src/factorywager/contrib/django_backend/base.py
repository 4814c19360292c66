"""Look for the URL again when Django creates a connection, and otherwise fail only when that is used.

Django reads ``DATABASES`` for every command, and creates a connection to import any model, also for ``collectstatic``.
"""

from __future__ import annotations

from typing import Any, NoReturn

from django.core.exceptions import ImproperlyConfigured
from django.db.backends.dummy import base as dummy
from django.db.utils import load_backend

from factorywager.contrib.django import LOOKUP_KEY


def DatabaseWrapper(settings: dict[str, Any], alias: str) -> Any:  # noqa: N802 - Django calls this name
    """Return the real backend's connection, or one that raises `ImproperlyConfigured` when it is used."""
    try:
        settings.update(settings[LOOKUP_KEY]())
    except ImproperlyConfigured as error:
        return _make_failing_connection(settings, alias, str(error))
    return load_backend(settings["ENGINE"]).DatabaseWrapper(settings, alias)


def _make_failing_connection(settings: dict[str, Any], alias: str, reason: str) -> Any:
    def fail(*_: object, **__: object) -> NoReturn:
        raise ImproperlyConfigured(reason)

    # Django's own stand-in would blame the settings, and pretend to create the tests' database.
    connection = dummy.DatabaseWrapper(settings, alias)
    connection.ensure_connection = connection._cursor = connection._set_autocommit = fail
    connection.ops.quote_name = connection.client.runshell = connection.introspection.get_table_list = fail
    connection.creation.create_test_db = fail
    return connection
