"""What `fw run` does with the values that a start hook has sealed for a launcher; see `project.start_hooks.sealing`."""

from __future__ import annotations

import os
from typing import TYPE_CHECKING

from ..model.settings import is_behind_broker
from ..project.start_hooks.sealing import list_sealed, unseal_variables

if TYPE_CHECKING:
    from ..cli.session import Session
    from .options import Options


def restore_sealed_values(session: Session, options: Options) -> None:
    """Make them the caller's variables again, unless the command may get only some secrets, or other ones.

    Raises:
        CorruptError: one cannot be decrypted.
    """
    is_isolated = options.broker or options.sandbox or options.no_inherit or options.no_project or is_behind_broker()
    has_selection = options.only or options.besides or options.scope or options.profile
    if not (is_isolated or has_selection or options.command[0].startswith("@")):
        os.environ.update(unseal_variables(os.environ))
        return
    names = list_sealed(os.environ)
    for name in names:
        del os.environ[name]
    session.output.warning(
        f"ignoring the value that an outer program gave {', '.join(names)}, because it may contain a secret that this "
        "command must not get"
    )
