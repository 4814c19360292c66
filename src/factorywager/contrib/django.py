"""Read Django settings from the store: `secret` for any setting, and `database` for an item of ``DATABASES``.

::

    from factorywager.contrib.django import database, secret

    SECRET_KEY = secret("DJANGO_SECRET_KEY")
    DATABASES = {"default": database("DATABASE_URL", conn_max_age=600)}

Values are read when Django loads its settings. The project is found from the settings file, not the working directory.
"""

import os
import sys
from collections.abc import Callable
from contextlib import suppress
from typing import Any, cast

from django import conf
from django.core.exceptions import ImproperlyConfigured
from django.utils.functional import SimpleLazyObject

from factorywager.errors import DeadlineError, FactoryWagerError
lazy from factorywager.blocking import Secrets, resolve

_waits = True  # until a store does not answer in time: the others of its settings would take as long


def secret(name: str, *, service: str | None = None) -> str:
    """Return a secret for use in any setting.

    If the value is not available yet, for example while an image is being built, it is looked up again on first use.

    Args:
        name: a variable of the project or the environment or, with ``service``, the name of a secret.
        service: the secret's service, for settings that are not declared in a manifest.

    Raises (on first use):
        ImproperlyConfigured: the value is still not available. The message says why.
    """
    file = sys._getframe(1).f_code.co_filename
    return _now_or_later(lambda: _value(name, service, file))


def database(name: str = "DATABASE_URL", *, service: str | None = None, **options: Any) -> dict[str, Any]:
    """Return an item for ``DATABASES``, parsed from a stored URL by dj-database-url (the ``django`` extra).

    Args:
        name, service: see `secret`.
        options: passed to ``dj_database_url.parse``, for example ``conn_max_age`` or ``ssl_require``.

    Raises (on first use):
        ImproperlyConfigured: the value is not available, or is not a database URL.
    """
    import dj_database_url  # noqa: PLC0415 - if this extra is missing, say so now, not in the first request

    file = sys._getframe(1).f_code.co_filename

    def build() -> dict[str, Any]:
        with suppress(ValueError):  # whose text and frames may have the password
            return dict(dj_database_url.parse(_value(name, service, file), **options))
        raise ImproperlyConfigured(f"{name} is not a valid database URL")

    def build_for_django() -> dict[str, Any]:
        try:
            return build()
        except ImproperlyConfigured as error:
            # The settings file must not take the stand-in's keys for the database's.
            if not conf.settings.configured:
                raise
            return {"ENGINE": "factorywager.contrib.django_backend", "REASON": str(error)}

    return _now_or_later(build_for_django)


def _now_or_later[T](find: Callable[[], T]) -> T:
    """Return the value or, if it is unavailable, a lazy object that retries on use and raises the error then."""
    global _waits  # noqa: PLW0603
    if _waits:
        try:
            return find()
        except ImproperlyConfigured as error:
            _waits = not isinstance(error.__cause__, DeadlineError)
    return cast("T", SimpleLazyObject(find))


def _value(name: str, service: str | None, file: str) -> str:
    try:
        if service is None:
            return resolve(name, directory=os.path.dirname(os.path.abspath(file)))
        with Secrets(service=service) as secrets:
            value = secrets.get(name)
    except FactoryWagerError as error:
        hint = f" ({error.hint})" if error.hint else ""
        raise ImproperlyConfigured(f"{error}{hint}") from error
    if value is None:
        raise ImproperlyConfigured(
            f"secret {service}/{name} not found; run `fw set --service {service} {name}` to store it"
        )
    return value
