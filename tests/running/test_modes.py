"""Which options of `fw run` each of its modes accepts."""

import pytest

from factorywager.cli.command_session import CommandSession
from factorywager.cli.options import OptionField, flag
from factorywager.cli.output import Output
from factorywager.cli.reader import parse_options
from factorywager.errors import ArgumentValueError
from factorywager.running.commands import agent_run, export
from factorywager.running.options import Options
from harness.command_line import CommandLine

_MODES = ("--no-project", "--sandbox", "--broker", "--changes")

# The modes that accept each option.
_ACCEPTED_BY = {
    "--service": "--no-project --broker --changes",
    "--store": "--no-project --sandbox --broker --changes",
    "--profile": "--broker --changes",
    "--json": "",
    "--timeout": "--no-project --sandbox --broker --changes",
    "--no-input": "--no-project --sandbox --broker --changes",
    "--color": "--no-project --sandbox --broker --changes",
    "--quiet": "--no-project --sandbox --broker --changes",
    "--reason": "--sandbox --broker",
    "--scope": "--broker",
    "--only": "--no-project --broker",
    "--except": "--broker",
    "--no-inherit": "--broker",
    "--env-file": "--broker",
    "--no-project": "--no-project",
    "--resolve-args": "--no-project",
    "--mask": "--no-project --broker",
    "--mask-with": "--no-project --broker",
    "--mask-report": "--no-project --broker",
    "--watch": "--broker",
    "--broker": "--broker",
    "--give": "--sandbox --broker",
    "--contain": "--broker",
    "--sandbox": "--sandbox",
    "--files": "--no-project --broker",
    "--allow-disk": "--no-project --broker",
    "--changes": "--changes",
}


def _spell_option(field: OptionField) -> list[str]:
    if field.metavar is None:
        return [field.label]
    return [field.label, field.choices[-1] if field.choices else "1"]


def _is_accepted(*words: str, options_class: type[Options] = Options) -> bool:
    options = parse_options(options_class, [*words, "--", "true"], "fw run")
    try:
        options.check()
    except ArgumentValueError:
        return False
    return True


def test_each_mode_accepts_exactly_the_expected_options() -> None:
    accepted_by = {}
    for field in Options.FIELDS:
        if field.flags:
            accepted_by[field.label] = " ".join(mode for mode in _MODES if _is_accepted(mode, *_spell_option(field)))
    assert accepted_by == _ACCEPTED_BY


@pytest.mark.parametrize("mode", _MODES)
def test_each_run_mode_rejects_an_option_that_it_does_not_explicitly_allow(mode: str) -> None:
    class Extended(Options):
        new: bool = flag("--new", help="an option that no mode knows")

    with pytest.raises(ArgumentValueError, match=f"{mode} cannot be used with --new"):
        parse_options(Extended, [mode, "--new", "true"], "fw run").check()


def test_export_all_rejects_an_option_that_it_does_not_explicitly_allow() -> None:
    class Extended(export.Options):
        new: bool = flag("--new", help="an option that would limit a project's export")

    options = parse_options(Extended, ["--all", "--new"], "fw export")
    with pytest.raises(ArgumentValueError, match="--all cannot be used with --new"):
        export.run(CommandSession("export", options, Output()), options)


def test_agent_run_accepts_the_options_in_its_help() -> None:
    fields = [field for field in agent_run.Options.FIELDS if field.flags]
    rejected = [
        field.label for field in fields if not _is_accepted(*_spell_option(field), options_class=agent_run.Options)
    ]
    assert rejected == ["--json"]


@pytest.mark.parametrize("word", ["--files=memory", "--profile=", "--scope=", "--service="])
def test_the_sandbox_accepts_options_with_empty_or_default_values(word: str) -> None:
    assert _is_accepted("--sandbox", word)


@pytest.mark.parametrize(
    ("line", "message"),
    [
        ("--no-project --watch true", "--no-project cannot be used with --watch"),
        ("--profile= --no-project true", "--no-project cannot be used with --profile"),
        ("--sandbox --mask-with= true", "--sandbox cannot be used with --mask-with"),
        ("--sandbox @install", "--sandbox cannot be used with @install"),
        ("--resolve-args true", "--resolve-args requires --no-project"),
    ],
)
def test_a_rejected_option_is_a_usage_error(line: str, message: str, command: CommandLine) -> None:
    done = command.fw("run", *line.split(), status=2)
    assert done.err.startswith(f"error: {message}")
