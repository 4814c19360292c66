"""The menu that `rotate --exposed` and `rotate --leaked --all` show for each secret."""

from typing import TYPE_CHECKING

from factorywager.errors import CanceledError

if TYPE_CHECKING:
    from collections.abc import Sequence

    from factorywager.addons.rotation.rotations import RotationTask
    from factorywager.cli.session import Session


def choose_action(session: Session, title: str, task: RotationTask, extra: Sequence[str]) -> str:
    """Return ``rotate``, ``enter``, ``skip``, or one of the ``extra`` answers.

    Raises:
        CanceledError: the user wants to stop.
    """
    answers = [*(() if task.driver == "by-hand" else ("rotate",)), "enter", *extra, "skip", "quit"]
    details = {"rotate": f" ({task.driver})", "enter": " a value"}
    menu = ", ".join(f"[{choice[0]}]{choice[1:]}{details.get(choice, '')}" for choice in answers)
    answer = session.prompts.choose_answer(f"{title}: {menu}? [s]", answers, default="skip")
    if answer == "quit":
        raise CanceledError("stopped")
    return answer
