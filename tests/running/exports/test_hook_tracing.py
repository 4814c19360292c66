"""A real shell that traces its commands does not print the values that the hook loads."""

import pytest

from harness.command_line import CommandLine

from .hooked_shell import VALUE, run_with_hook

pytestmark = [pytest.mark.external, pytest.mark.usefixtures("project")]


@pytest.mark.long
@pytest.mark.parametrize(
    ("shell", "tracing"),
    [("bash", "set -x"), ("bash", "set -xv"), ("zsh", "set -xv"), ("fish", "set -g fish_trace 1")],
)
def test_tracing_shows_no_value_and_stays_on(shell: str, tracing: str, command: CommandLine) -> None:
    script = f"cd work/p; FW allow; cd ..; {tracing}; cd p; prompt; printenv A; cd ..; prompt; true traced\n"
    shown, errors = run_with_hook(shell, command, script)
    assert shown == [VALUE]
    assert "made" not in errors
    assert "true traced" in errors.splitlines()[-1]


def test_tracing_shows_no_value_in_a_direnv_envrc(command: CommandLine) -> None:
    script = 'eval "$(FW hook direnv)"; cd work/p; FW allow; set -x; use_factorywager; printenv A\n'
    shown, errors = run_with_hook("bash", command, "watch_file() { :; }; " + script)
    assert shown == [VALUE]
    assert "made" not in errors
