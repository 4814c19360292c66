"""The options of `run --no-project`."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from ...errors import ArgumentValueError
from ..standalone import build_standalone_plan

if TYPE_CHECKING:
    from collections.abc import Mapping

    from ..options import Options
    from ..plan import RunPlan
    from ..resources import RunResources

_NEED_PROJECT: Final = ("profile", "reason", "scope", "besides", "no_inherit", "env_file", "watch", "broker", "sandbox")


def plan_standalone(resources: RunResources, options: Options, passed: Mapping[bytes, bytes]) -> RunPlan:
    """Reject options that would have no effect, then build the plan."""
    if not options.no_project:
        raise ArgumentValueError("--resolve-args requires --no-project")
    for field in options.FIELDS:
        if field.name in _NEED_PROJECT and field.name in options._given:
            raise ArgumentValueError(f"--no-project cannot be used with {field.label}")
    return build_standalone_plan(resources, passed, resolves_args=options.resolve_args)
