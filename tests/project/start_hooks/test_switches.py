"""The variables and files that say whether a start hook is on."""

import sys
from pathlib import Path

import pytest

from factorywager.project.start_hooks.node_hook import format_settings_line, is_node_hook_broken
from factorywager.project.start_hooks.switches import (
    MARK,
    OFF,
    format_node_option,
    is_node_hook_on,
    locate_node_hook,
    turn_off_hooks,
)


@pytest.mark.parametrize(
    ("before", "after"), [("HOOK", None), ("HOOK --own", b"--own"), ("--own HOOK", b"--own"), ("", b"")]
)
def test_turn_off_hooks_removes_the_hook_from_node_options_and_keeps_the_user_s_options(
    before: str, after: bytes | None
) -> None:
    options = before.replace("HOOK", format_node_option()).encode()
    variables = turn_off_hooks({b"NODE_OPTIONS": options, MARK.encode(): b"API_TOKEN"})
    assert (variables[MARK.encode()], variables.get(b"NODE_OPTIONS")) == (OFF.encode(), after)


@pytest.mark.parametrize(
    ("script", "is_on", "is_broken"),
    [
        (None, False, False),
        ("", False, False),
        (format_settings_line({"program": sys.executable}), True, False),
        (format_settings_line({"program": "/gone/fw"}), True, True),
        (format_settings_line({}), True, True),
        ("damaged", True, True),
    ],
    ids=["never installed", "undone", "working", "fw is gone", "no program", "no settings"],
)
def test_the_node_hook_s_script_determines_whether_it_is_on_or_broken(
    script: str | None, is_on: bool, is_broken: bool
) -> None:
    Path(locate_node_hook()).parent.mkdir(parents=True)
    if script is not None:
        Path(locate_node_hook()).write_text(script)
    assert (is_node_hook_on(), is_node_hook_broken()) == (is_on, is_broken)


def test_turn_off_hooks_removes_the_option_that_the_hook_has_restored_for_a_script() -> None:
    options = f"{format_node_option().replace(' ', '=', 1)} --no-warnings"
    assert turn_off_hooks({b"NODE_OPTIONS": options.encode()})[b"NODE_OPTIONS"] == b"--no-warnings"
