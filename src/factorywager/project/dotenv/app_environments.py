"""The variables through which Node's preload gives a process the values of the app in whose folder it starts.

A command at a workspace's root has one environment for all apps, and an app without a dotenv file has no references.
Turborepo passes these variables on, because they begin with ``TURBO_``. ``enterApp`` in preload.cjs reads them.
"""

import json
from collections.abc import Iterable, Mapping
from typing import Final

from factorywager.model.paths import make_relative_path
from factorywager.model.settings import APPS_VARIABLE, DROPPED_VARIABLE, ENTERED_APP_VARIABLE

from .preload import SETTING_VARIABLES

type AppValues = Mapping[str, str | None]  # ``None`` removes the root's value, so that the app's loader decides

_ROOT: Final = 0  # the number under which the root's values are


def name_app_variable(number: int | str) -> str:
    """Return the variable that has an app's folder and values."""
    return f"{ENTERED_APP_VARIABLE}_{number}"


def encode_apps(root: str, shared: AppValues, apps: Mapping[str, AppValues]) -> dict[str, str]:
    """Return the root's variable and one for each app, in order. Every checkout has the same ones.

    Args:
        shared: the plain variables that an app's values replace.
        apps: by absolute folder.
    """
    return {
        name_app_variable(number): json.dumps([make_relative_path(folder, root).replace("\\", "/"), values])
        for number, (folder, values) in enumerate([(root, shared), *apps.items()], _ROOT)
    }


def enable_apps(root: str, count: int) -> dict[str, str]:
    """Return the variable without which the preload ignores those of `encode_apps`."""
    return {APPS_VARIABLE: json.dumps([root, count])}


def list_app_variables(environment: Mapping[str, str]) -> list[str]:
    """Return those of an environment's variables that `encode_apps` and `enable_apps` set."""
    return [name for name in environment if name == APPS_VARIABLE or name.startswith(name_app_variable(""))]


def encode_dropped(settings: Mapping[str, str], carriers: Iterable[str]) -> str:
    """Return `DROPPED_VARIABLE`: the settings that a task gets back, and the names of the profile's carriers."""
    return json.dumps([settings, list(carriers)])


def list_restored_names(environment: Mapping[str, str]) -> list[str]:
    """Return the variables of a task that have an outer run's profile. Turborepo has dropped that run's record."""
    try:
        settings, carriers = json.loads(environment[DROPPED_VARIABLE])
        restored = [name for name, value in settings.items() if environment.get(name) == value]
    except ValueError, TypeError, AttributeError:  # a script has changed the variable
        return []
    return [name for name in (*restored, *carriers, *SETTING_VARIABLES) if name in environment]


def list_entered_names(environment: Mapping[str, str]) -> list[str]:
    """Return the variables that the preload has set for an app, and that still have that value."""
    try:
        _, values = json.loads(environment[name_app_variable(environment[ENTERED_APP_VARIABLE])])
        return [name for name, value in values.items() if name in environment and environment[name] == value]
    except LookupError, ValueError, TypeError, AttributeError:  # a script has filtered or changed the variables
        return []
