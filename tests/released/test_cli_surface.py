"""What the last release's command line takes and prints is still there: today's takes and prints more, not less."""

from pathlib import Path

from .changes import check_differences
from .cli_surface import spread, surface
from .releases import RECORDING


def test_today_takes_and_prints_what_the_last_release_did() -> None:
    released = spread((RECORDING / "cli.txt").read_text().splitlines())
    today = spread(surface(Path(__file__).parents[2]))
    assert len(released) > 500

    # A script may rely on the values that a JSON key can have.
    keys = {fact.partition(" may be ")[0] for fact in released if ": json " in fact and " may be " in fact}
    wider = [f"+{fact}" for fact in sorted(today - released) if fact.partition(" may be ")[0] in keys]
    check_differences("command line", [*(f"-{fact}" for fact in sorted(released - today)), *wider])
