"""The keyword arguments of the calls that resolve a project's values. Only annotations use them."""

import os
from collections.abc import Sequence
from typing import TypedDict

from .secrets_base import SecretsBase


class ResolveOptions(TypedDict, total=False):
    """Keyword arguments that control how a project's values are resolved.

    Keys:
        profile: a list or comma-separated string of profiles; later ones override earlier ones. Defaults to
            ``FACTORYWAGER_PROFILE``, or else to the profile of the `fw run` that started the program.
        secrets: the `Secrets` or `AsyncSecrets` object whose store to use. Defaults to the default store.
        timeout: seconds for the whole call, across all sources, or ``None`` for no limit.
        mint: generate and store missing values, where the manifest says how.
    """

    profile: str | Sequence[str] | None
    secrets: SecretsBase | None
    timeout: float | None
    mint: bool


class ProjectLookupOptions(ResolveOptions, total=False):
    """The keyword arguments of `ResolveOptions`, plus the project's location.

    Keys:
        directory: where to start looking for the manifest. Defaults to the current directory, then the directories
            of your application's source files.
    """

    directory: str | os.PathLike[str] | None
