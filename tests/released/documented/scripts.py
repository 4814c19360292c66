"""Turn the pages of a release into scripts.  Each example is either in a script, or excluded with a reason."""

import re
from collections.abc import Iterator, Mapping

from . import plan
from .pages import Block, find_blocks, list_commands, read_pages

_SHELL = ("sh", "console", "inline")
_REFERENCE = ("synopsis", "json schema")  # not examples; test_cli_surface.py covers them


def build_scripts(commit: str) -> tuple[dict[str, list[str]], dict[str, dict[str, list[str]]]]:
    """The steps of each script by its name, and what is excluded by reason and page.

    A page has a script of its blocks, and one of the commands in its text that no earlier page has.
    """
    scripts: dict[str, list[str]] = {}
    excluded: dict[str, dict[str, list[str]]] = {}
    mentioned: set[str] = set()
    for path, page in read_pages(commit).items():
        for block in find_blocks(page):
            name = f"{path} (text)" if block.language == "inline" else path
            if block.text in mentioned or block.language in _REFERENCE:
                continue
            for step, reason in _convert_block(path, block):
                if reason:
                    excluded.setdefault(reason, {}).setdefault(path, []).append(step)
                    continue
                if name not in scripts:
                    scripts[name] = [line for lines in _look_up(plan.BEFORE_PAGE, name) for line in lines]
                scripts[name].append(step)
                if block.language == "inline":
                    mentioned.add(block.text)
    return scripts, excluded


def _convert_block(path: str, block: Block) -> Iterator[tuple[str, str | None]]:
    """Each step of a block, and the reason if it cannot run."""
    file = next(iter(_look_up(plan.FILES, block.text)), None)
    commands = list_commands(block) if block.language in _SHELL else []
    title = block.text.partition("\n")[0]
    if reasons := _look_up(plan.EXCLUDED_BLOCKS, f"{path}\n{block.text}"):
        yield title, reasons[0]
    elif file:
        yield _write_file(file, block.text), None
        yield from _list_checks(block.text)
    elif block.language == "python":
        code = "".join([block.text, *(f"{line}\n" for line in _look_up(plan.APPENDED, block.text))])
        is_test = re.search(r"^(def test_|class Test\w+\(\w+Conformance)", code, re.M)
        run = "python -m pytest -q -p no:cacheprovider ~/lib/example.py >&2" if is_test else "python example.py"
        yield _write_file("~/lib/example.py" if is_test else "example.py", code), None
        yield run if is_test else f"{run} 2>&1", None
    elif not commands:
        yield title, "configuration or output, not a command"
    else:
        for command in commands:
            for pattern, replacement in plan.REPLACED.items():
                command = re.sub(pattern, replacement, command)
            reason = next(iter(_look_up(plan.EXCLUDED_COMMANDS, command)), None)
            yield command, reason
            if not reason:
                yield from _list_checks(command)


def _write_file(path: str, text: str) -> str:
    return f"write {path}\n{text}"


def _list_checks(text: str) -> list[tuple[str, None]]:
    return [(line, None) for lines in _look_up(plan.AFTER, text) for line in lines]


def _look_up[T](table: Mapping[str, T], text: str) -> list[T]:
    return [value for pattern, value in table.items() if re.search(pattern, text, re.M)]
