"""Let the user of `import` or `migrate` pick variables from a list."""

from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from collections.abc import Collection, Mapping

    from factorywager.cli.session import Session


def ask_which(session: Session, verb: str, reasons: Mapping[str, str], proposed: Collection[str]) -> frozenset[str]:
    """Return the variables that the user picks.

    Args:
        verb: the first word of the question.
        reasons: by variable, what its value looks like.
    """
    numbers = {str(number): name for number, name in enumerate(reasons, 1)}
    for number, name in numbers.items():
        mark = "*" if name in proposed else " "
        session.output.note(f"  {number:>{len(str(len(numbers)))}} {mark} {name}  ({reasons[name]})")
    groups = {number: [name] for number, name in numbers.items() if number not in reasons}  # a key may be a number
    groups |= {"*": list(reasons.keys() & proposed), "all": list(reasons), "none": []}
    while True:
        answer = session.prompts.line(f"{verb} which? Enter names or numbers, * for the marked ones, all or none", "*")
        words = answer.replace(",", " ").split()
        names = frozenset(name for word in words for name in groups.get(word, [word]))
        if words and names <= reasons.keys():
            return names
        session.output.note("Unknown variable. Enter names or numbers from the list above.")
