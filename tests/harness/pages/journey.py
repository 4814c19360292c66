"""`follow`: type the commands of a page at a terminal, and compare their output with what the page shows.

A ``sh`` block is typed line by line.  A ``console`` block shows a terminal: each line that starts with ``$`` is typed,
and the lines below it are its whole output.  Lines above the first ``$`` belong to the command before the block.
Spaces and line breaks are not compared, because wrapping depends on paths and store names.

A prompt appears as it does on the screen: with its answer (``[y/N]: y``), or without if the terminal hides the input
(``Value for token:``).  HTML comments above a ``console`` block, which readers do not see, allow for differences::

    <!-- varies: 2026-03-02 | ~/shop -->    each of these texts stands for any short text
    <!-- continues -->                      the last command prints more than the block shows
"""

import re
from collections.abc import Callable, Iterator, Mapping
from dataclasses import dataclass, replace
from pathlib import Path
from typing import NamedTuple

from ..shell import SIZE, Question, Shell

README = Path(__file__).parents[3] / "README.md"
PAGES = README.parent / "docs" / "start"
_BLOCK = re.compile(r"^((?:<!--.*-->\n+)*)```(\w+)\n((?s:.*?))^```$", re.M)
_VARYING = ".{1,120}"  # enough for a temporary path, but not for an unexpected paragraph
_CHOICE = re.compile(r"(.*\[\w+(?:/\w+)+\]:) ?(.*)")
# Pages show a machine with a keyring, but most tests use the vault, which announces itself when it is created.
_NEW_VAULT = re.compile(r"created a vault in [^(]*?(?:\([^)]*\)\.?|, protected by [\w ]+\.) ?", re.I)
_HIDDEN_INPUT = re.compile(r"(?:(?:New v|V)alue for \S+|(?:\w+ )*[Pp]assphrase(?: for \S+)?|Type it again|Token):")


class Effort(NamedTuple):
    """What a reader has typed and answered when a program runs; `cd` does not count."""

    commands: int
    questions: int


class Edit(NamedTuple):
    """A block that is neither typed nor output, such as the contents of a file."""

    language: str
    text: str


@dataclass(frozen=True)
class Command:
    """A command line of a page.

    Attributes:
        output: what the page shows of its output; ``None`` if the page does not show it.
        varying: the parts of the output that differ between runs or machines.
        continues: whether the real output may go on after that.
    """

    line: str
    output: str | None = None
    varying: tuple[str, ...] = ()
    continues: bool = False

    def list_questions(self, secret: str) -> list[Question]:
        """Its prompts and their answers; ``secret`` answers those that hide the input."""
        found = []
        for line in (self.output or "").splitlines():
            if choice := _CHOICE.fullmatch(line):
                found.append(Question(f"{choice[1].split()[-1]} ", choice[2]))
            elif _HIDDEN_INPUT.fullmatch(line):
                found.append(Question(f"{line} ", secret))
        return found

    def matches(self, shown: str) -> bool:
        """Whether a terminal has shown what the page says."""
        if self.output is None:
            return True
        pattern = re.escape(_join_words(self.output))
        if self.varying:
            texts = (re.escape(re.escape(_join_words(text))) for text in self.varying)
            pattern = re.sub("|".join(texts), _VARYING, pattern)
        pattern += ".*" if self.continues else ""
        shown = _join_words(shown)
        return any(re.fullmatch(pattern, text) for text in (shown, _NEW_VAULT.sub("", shown)))


def parts(page: str | Path) -> dict[str, str]:
    """The text of a page by its headings; what stands above the first of them has the title ``""``."""
    first, *others = re.split(r"^## ", (PAGES / page).read_text(), flags=re.M)
    return {"": first} | {part.partition("\n")[0]: part for part in others}


def read_steps(text: str, language: str = "sh") -> list[Command | Edit]:
    """What a text tells its reader to do, in order."""
    steps: list[Command | Edit] = []
    for comments, kind, block in _BLOCK.findall(text):
        if kind == language:
            steps += map(Command, re.split(r"\n(?! |done)", block.rstrip()))  # a loop of several lines is one
        elif kind == "console":
            if not block.startswith("$ "):
                previous = steps.pop()
                assert isinstance(previous, Command), f"no command comes before this output:\n{block}"
                steps += _read_transcript(f"$ {previous.line}\n{block}", comments)
            else:
                steps += _read_transcript(block, comments)
        elif kind not in ("sh", "powershell"):
            steps.append(Edit(kind, block))
    return steps


def effort(text: str, line: str) -> Effort:
    """What it takes to follow a text until this line runs."""
    commands = [step for step in read_steps(text) if isinstance(step, Command)]
    last = [command.line for command in commands].index(line)
    typed = [part for command in commands[: last + 1] for part in command.line.split(" && ")]
    questions = sum(len(command.list_questions("")) for command in commands[:last])
    return Effort(len([part for part in typed if not part.startswith("cd ")]), questions)


def follow(
    text: str,
    shell: Shell,
    *,
    secret: str = "",
    until: Mapping[str, str] | None = None,
    edit: Callable[[str, str], None] | None = None,
    statuses: Mapping[str, int] | None = None,
    language: str = "sh",
) -> str:
    """Do what a text says, and return what the last line showed.

    Args:
        secret: what the reader types where the terminal hides it.
        until: what a program shows that the reader ends with Ctrl-C, by its line.
        edit: changes a file as a block says that is neither typed nor shown; gets the block's kind and text.
        statuses: the exit statuses other than 0, by line.
        language: the kind of block that is typed: ``sh``, or ``powershell`` for a reader on Windows.
    """
    shown = ""
    for step in read_steps(text, language):
        if isinstance(step, Edit):
            assert edit is not None, step.text
            edit(*step)
            continue
        line = step.line
        shown, status = shell.type(line, step.list_questions(secret), until=(until or {}).get(line))
        assert status == (statuses or {}).get(line, 0), f"$ {line}\n{shown}"
        if line.startswith("fw ") and not line.startswith(("fw run ", "fw agent run ")):
            assert _fits(shown), f"$ {line}\n{shown}"
        assert step.matches(shown), f"$ {line}\n--- on the page\n{step.output}--- on the screen\n{shown}"
    return shown


def _read_transcript(block: str, comments: str) -> Iterator[Command]:
    varying = tuple(text for texts in re.findall(r"<!-- varies: (.*) -->", comments) for text in texts.split(" | "))
    for text in varying:
        assert _join_words(text) in _join_words(block), f"{text!r} is not in this block:\n{block}"
    entries = [entry.partition("\n") for entry in re.split(r"^\$ ", block, flags=re.M)[1:]]
    *others, last = (Command(line, output, varying) for line, _, output in entries)
    yield from others
    yield replace(last, continues="<!-- continues -->" in comments)


def _join_words(text: str) -> str:
    return " ".join(text.split())


def _fits(shown: str) -> bool:
    """Whether the line and all that it has shown are on the screen, and no line is broken by the terminal."""
    lines = shown.splitlines()
    return len(lines) <= SIZE[1] - 2 and all(len(line) <= SIZE[0] for line in lines)
