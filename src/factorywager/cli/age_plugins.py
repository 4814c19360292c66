"""Connect the age plugins of team files and backups to this command's prompts."""

from __future__ import annotations

from typing import TYPE_CHECKING

from ..middleware.protection.prompter import UserPrompter, describe_request
from ..system.age_plugin import AgePlugin

if TYPE_CHECKING:
    from ..formats.age.plugins import PluginIdentity, PluginRecipient
    from ..model import Secret
    from .session import Session


def connect_plugin(session: Session, key: PluginRecipient | PluginIdentity, wanted: str) -> AgePlugin:
    """Return a plugin that asks this command's user, and only once for each PIN. It is not started yet.

    Args:
        wanted: completes the sentence "`fw get` in ~/shop wants …".
    """
    person = UserPrompter(describe_request([wanted], ["fw", session.command]), allowed=session.interactive)
    return AgePlugin(key, person, pins=session.get_cached(_Pins).by_question)


class _Pins:
    """PINs that are wiped when the command ends."""

    def __init__(self, session: Session) -> None:
        self.by_question: dict[str, Secret] = {}

    def close(self) -> None:
        for pin in self.by_question.values():
            pin.wipe()
