"""The commands in messages exist, and those that name a secret come from the hint builder.

tests/rules/test_advice.py runs the advice for everyday problems.
"""

import ast
import functools
import re
from pathlib import Path

import pytest

import factorywager
from factorywager.cli.reader import HelpRequested, parse_options, split_command_line
from factorywager.cli.registry import GROUPS, SPELLINGS, load
from factorywager.errors import ArgumentValueError

pytestmark = [pytest.mark.long, pytest.mark.smoke]

SOURCE = Path(factorywager.__file__).parent
FIELD = "\0"  # stands for a replacement field of an f-string
QUOTED_COMMAND = re.compile(r"(?:`|\| )(?:fw|factorywager) ([^`|(\s][^`|]*)(?=[`|])")
BUILDER_CALL = re.compile(r"\bformat_(entry_|exact_|project_|store_)?command\(")
RELEVANT_LINE = re.compile(r"fw |`factorywager |_command\(")
HAND_MADE = re.compile(
    rf"\bfw (set|get|delete|rotate|protect|setup|project explain|team (push|pull)|secret (?!migrate)\w+)\b"
    rf"(?![^`\n]*NAME)[^`\n]*{FIELD}"
)
# The files that write such commands themselves, by reason.
EXCEPTIONS = {
    "the library does not know the project; the command line rewrites these with `rewrite_library_commands`": (
        "addons/rotation/drivers/by_hand.py",
        "addons/rotation/record.py",
        "middleware/verbs/reading.py",
        "stores/abilities.py",
    ),
    "the caller of the library has named the service or the variable": (
        "api/hybrid.py",
        "contrib/django.py",
    ),
    "the entry is no variable: it is internal, a tool's login, another program's, or given as a reference": (
        "addons/demo/commands/example_project.py",
        "addons/integrations/commands/integrate.py",
        "addons/integrations/helpers/ssh_agent.py",
        "addons/integrations/passwords.py",
        "addons/integrations/setup/integrations.py",
        "addons/rotation/claims.py",
        "middleware/protection/encryption.py",
        "running/standalone.py",
    ),
    "the command must reach an entry that `run` does not use, or works on the vault in any folder": (
        "cli/vault/project_move.py",
        "migration/commands/undo_steps/undo_report.py",
        "stores/vault/examine.py",
    ),
    "the import has not created the project yet": (
        "migration/commands/import_steps/import_report.py",
        "migration/importing/cautions.py",
        "migration/importing/planning.py",
        "migration/importing/reading.py",
    ),
    "the variable comes from a dotenv file or another source, not from an entry": (
        "project/resolver.py",
        "project/stand_ins.py",
    ),
}


@functools.cache
def list_messages():
    """Every string of the source that may have a command, as (file, line, text). A call of the builder counts too."""
    found = []
    for path in SOURCE.rglob("*.py"):
        source = path.read_text(encoding="utf-8")
        lines = {at for at, line in enumerate(source.split("\n"), 1) if RELEVANT_LINE.search(line)}
        if lines:
            name = path.relative_to(SOURCE).as_posix()
            found += [(name, line, text) for line, text in read_strings(ast.parse(source), lines)]
    return found


def read_strings(node, lines):
    if hasattr(node, "lineno") and lines.isdisjoint(range(node.lineno, node.end_lineno + 1)):
        return
    if isinstance(node, ast.Constant) and isinstance(node.value, str):
        yield node.lineno, node.value
        return
    children = ast.iter_child_nodes(node)
    if isinstance(node, ast.JoinedStr):
        yield node.lineno, "".join(each.value if isinstance(each, ast.Constant) else FIELD for each in node.values)
        children = (each for each in node.values if not isinstance(each, ast.Constant))
    elif isinstance(node, ast.Call) and BUILDER_CALL.match(f"{get_function_name(node)}("):
        words = [each.value for each in node.args if isinstance(each, ast.Constant)]
        if words and not words[0].startswith("-"):
            yield node.lineno, f"`fw {' '.join(words)}`"
    for child in children:
        yield from read_strings(child, lines)


def get_function_name(call):
    return getattr(call.func, "attr", None) or getattr(call.func, "id", "")


@functools.cache
def find_mistake(command):
    """Why the parser rejects a command's name or one of its options. Arguments may be placeholders, or be omitted."""
    words = command.replace(FIELD, f" {FIELD} ").partition(" -- ")[0].split()
    line = split_command_line(words)
    if FIELD in line.typed or line.command in (*GROUPS, "", "help") or line.typed.split()[-1].isupper():
        return None
    if line.command not in SPELLINGS:
        return "unknown command"
    options = load(line.command).Options
    for flag in (word.partition("=")[0] for word in line.arguments if re.match(r"--?[a-z]", word)):
        try:
            parse_options(options, [flag], "fw")
        except HelpRequested:
            pass
        except ArgumentValueError as error:
            if "unknown option" in error.message:
                return f"unknown option {flag}"
    return None


def test_the_parser_accepts_every_command_in_a_message():
    mistakes = [
        f"{file}:{line}: fw {command}: {mistake}"
        for file, line, text in list_messages()
        for command in QUOTED_COMMAND.findall(text)
        if (mistake := find_mistake(command))
    ]
    assert mistakes == []


@pytest.mark.parametrize("command", ["import - --keep", "rotate NAME --leak", "secret rotate NAME", "frobnicate"])
def test_hint_check_detects_an_invalid_command(command):
    assert find_mistake(command)


def test_suggested_commands_that_name_a_secret_are_built_by_the_hint_helpers():
    """Use `format_entry_command` or `format_command` of cli/entries/hints.py, or project/hints.py below `cli`."""
    allowed = {file for files in EXCEPTIONS.values() for file in files}
    found = [(file, line) for file, line, text in list_messages() if HAND_MADE.search(text)]
    assert [f"{file}:{line}" for file, line in found if file not in allowed] == []
    assert allowed - {file for file, _ in found} == set()
