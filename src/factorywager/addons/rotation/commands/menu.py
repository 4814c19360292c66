"""The menu that `rotate --exposed` and `rotate --leaked --all` show for each secret."""

from __future__ import annotations

from typing import TYPE_CHECKING

from ....errors import CanceledError

if TYPE_CHECKING:
    from collections.abc import Mapping

    from ....cli.session import Session
    from ..rotations import RotationTask


def choose_action(session: Session, title: str, task: RotationTask, extra: Mapping[str, str]) -> str:
    """Return ``rotate``, ``enter``, ``skip``, or a key of ``extra``, which has further answers with their texts.

    Raises:
        CanceledError: the user wants to stop.
    """
    offers = {} if task.driver == "by-hand" else {"rotate": f"rotate it ({task.driver})"}
    offers |= {"enter": "enter a new value", **extra, "skip": "skip for now", "quit": "quit"}
    menu = ", ".join(f"{answer[0]} = {text}" for answer, text in offers.items())
    answer = session.prompts.choose_answer(f"{title}: {menu} [s]", list(offers), default="skip")
    if answer == "quit":
        raise CanceledError("stopped")
    return answer
