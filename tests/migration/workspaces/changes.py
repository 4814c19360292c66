"""What teams do to a workspace after its import."""

from collections.abc import Callable, Sequence
from typing import NamedTuple

from .authors import Author
from .files import API, MAIL, PASSWORD, PRODUCTION, ROOT, SENTRY, SIGNING, WEB, make_values

_ADMIN, _WORKER = "apps/admin", "apps/worker"


class Change(NamedTuple):
    """A row of the table.

    Attributes:
        steps: the author shares and commits each, and the teammate pulls it. The table compares the last result.
        job_profile: if the change has production values, what everybody selects to get those of the author's files.
    """

    steps: Sequence[Callable[[Author], None]]
    job_profile: str | None = None


def _make_value(owner: str, name: str) -> str:
    return make_values(owner, name)[name]


def _change_secret(author: Author) -> None:
    author.set_secret(WEB, PASSWORD, _make_value("changed", PASSWORD))


def _add_app(author: Author) -> None:
    author.add_app(_ADMIN, make_values("admin", PASSWORD, "ADMIN_TOKEN"))


def _add_python_apps(author: Author) -> None:
    """One has its own value for the root's secret, and the other reads the root's."""
    author.add_python_app(_ADMIN, make_values("admin", PASSWORD, SENTRY))
    author.add_python_app(_WORKER, make_values("worker", PASSWORD))


def _split_secret_in_python_app(author: Author) -> None:
    author.add_python_app(_WORKER, make_values("worker", PASSWORD))
    author.override_secret(_WORKER, SENTRY, _make_value("worker", SENTRY))


def _copy_app(author: Author) -> None:
    author.copy_app(WEB, _ADMIN)
    author.set_secret(_ADMIN, PASSWORD, _make_value("admin", PASSWORD))


def _move_to_root(author: Author) -> None:
    for app in (API, WEB):
        author.remove_secret(app, MAIL)
    # A new value, so that a copy that is left in an app shows.
    author.add_secret(ROOT, MAIL, _make_value("root", MAIL))


def _move_to_apps(author: Author) -> None:
    author.remove_secret(ROOT, MAIL)
    author.add_secret(API, MAIL, _make_value("api", MAIL))
    author.add_secret(WEB, MAIL, _make_value("web", MAIL))


def _add_production_everywhere(author: Author) -> None:
    author.add_production(ROOT, make_values("live-root", SENTRY))
    _add_production_to_api(author)
    author.add_production(WEB, make_values("live-web", PASSWORD, MAIL))


def _add_production_to_api(author: Author) -> None:
    author.add_production(API, make_values("live-api", PASSWORD, MAIL, SIGNING))


def _split_secret(author: Author) -> None:
    author.override_secret(WEB, SENTRY, _make_value("web", SENTRY))


CHANGES = {
    "change-secret": Change([_change_secret]),
    "add-app": Change([_add_app]),
    "add-python-apps": Change([_add_python_apps]),
    "split-secret-in-python-app": Change([_split_secret_in_python_app]),
    "copy-app": Change([_copy_app]),
    "rename-app": Change([lambda author: author.move_app(API, "apps/backend")]),
    "move-app": Change([lambda author: author.move_app(API, "services/api")]),
    "delete-app": Change([lambda author: author.delete_app(API)]),
    "secret-to-root": Change([_move_to_root]),
    "secret-to-root-and-back": Change([_move_to_root, _move_to_apps]),
    "split-secret": Change([_add_production_everywhere, _split_secret], PRODUCTION),
    "profile-in-one-app": Change([_add_production_to_api], f"default,{PRODUCTION}"),
}
