"""Django settings from the store: `secret` for any of them, `database` for one of ``DATABASES``.

::

    from factorywager.contrib.django import database, secret

    SECRET_KEY = secret("DJANGO_SECRET_KEY")
    DATABASES = {"default": database("DATABASE_URL", conn_max_age=600)}

Both look when Django reads its settings.  The project is the one of the settings' file, wherever Django is started.
"""

from __future__ import annotations

import os
import sys
from collections.abc import Callable
from contextlib import suppress
from typing import Any, TypeVar, cast

from django.core.exceptions import ImproperlyConfigured
from django.utils.functional import SimpleLazyObject

from ..errors import DeadlineError, FactoryWagerError

T = TypeVar("T")

_waits = True  # until a store does not answer in time: the others of its settings would take as long


def secret(name: str, *, service: str | None = None) -> str:
    """A value from the store, for any setting.

    One that cannot be had now, as when an image is built, is looked for again when it is first used.

    Args:
        name: a variable that the project declares; with ``service``, an entry.
        service: where the entry is, for settings that no project declares.

    Raises (at the first use):
        ImproperlyConfigured: it is not available; the message has the reason.

    .. versionadded:: 1.4
    """
    file = sys._getframe(1).f_code.co_filename
    return _now_or_later(lambda: _value(name, service, file))


def database(name: str = "DATABASE_URL", *, service: str | None = None, **options: Any) -> dict[str, Any]:
    """One of ``DATABASES``, made of a URL by dj-database-url (the extra ``django``).

    Args:
        name, service: as those of `secret`.
        options: those of ``dj_database_url.parse``: ``conn_max_age``, ``ssl_require``, …

    Raises (at the first use):
        ImproperlyConfigured: as `secret`; also if the URL is none of a database.

    .. versionadded:: 1.4
    """
    import dj_database_url  # now: that it is not installed should not show in the first request

    file = sys._getframe(1).f_code.co_filename

    def made() -> dict[str, Any]:
        with suppress(ValueError):  # whose text and frames may have the password
            return dict(dj_database_url.parse(_value(name, service, file), **options))
        raise ImproperlyConfigured(f"{name} is not a valid database URL")

    return _now_or_later(made)


def _now_or_later(find: Callable[[], T]) -> T:
    """The value; if it is not available, an object that looks again when it is used, and raises the reason then."""
    global _waits  # noqa: PLW0603
    if _waits:
        try:
            return find()
        except ImproperlyConfigured as error:
            _waits = not isinstance(error.__cause__, DeadlineError)
    return cast("T", SimpleLazyObject(find))


def _value(name: str, service: str | None, file: str) -> str:
    from ..blocking import Secrets, resolve

    try:
        if service is None:
            return resolve(name, directory=os.path.dirname(os.path.abspath(file)))
        with Secrets(service=service) as secrets:
            found = secrets.get(name)
    except FactoryWagerError as error:
        hint = f" ({error.hint})" if error.hint else ""
        raise ImproperlyConfigured(f"{error}{hint}") from error
    if found is None:
        raise ImproperlyConfigured(
            f"secret {service}/{name} not found; run `fw set --service {service} {name}` to store it"
        )
    return found
