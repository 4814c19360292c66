"""Find lines of scripts, code and configuration that use a dotenv file other than through a known loader."""

import os
import re
from collections import defaultdict
from collections.abc import Collection, Iterator, Sequence
from typing import Final, NamedTuple

from factorywager.flow.progress import track_search
from factorywager.project.dotenv.syntax.file_names import is_dotenv_name
from factorywager.project.exclusions import GITIGNORE, ExclusionRules
from factorywager.project.survey.files import Survey, decode_text, is_makefile, is_template, match_path

from .bare_exports import ExportPipeline, find_export_pipelines, is_only_for_fw
from .code import LANGUAGES, WRITE_MODE, is_test_file
from .commands import expand_variables, find_script_uses, split_list
from .paths import mask_variables, strip_comments

# Prose, data, generated files, ignore lists, and CI, which does not have the developer's dotenv files.
_SKIPPED_FILE: Final = re.compile(
    r"(?i:\.(?:md[xc]?|markdown|rst|txt|adoc|org|tex|html?|s?css|svg|po|[ct]sv|jsonl|sql|log|map|snap|patch|diff|lock"
    r"|min\.js|d\.ts)|-lock\.\w+|ignore|rules|include|\.git\w+|\.editorconfig|[.-](?:ci|pipelines|travis)\.ya?ml)$"
    r"|^(?:[A-Z_]+|MANIFEST\.in|factorywager\.toml)$"
)
_SKIPPED_FOLDERS: Final = frozenset({"docs", "fixtures", "__fixtures__", "testdata", "third_party"})
_MAX_LINE_LENGTH: Final = 1000  # characters; longer lines are generated
_MAX_STATEMENT_LINES: Final = 40  # lines

# Skipping the files that only have `process.env` or `os.environ` saves a quarter of `check`'s time in a large tree.
_DOTENV: Final = re.compile(rb"\.env(?<!process\.env)(?![a-z])")
_WORD: Final = re.compile(r"[\w@.*/${}#%~-]+")
_COMMENT: Final = re.compile(r"^[\s@]*(?:#|//|;|::|<!--|(?i:rem)\s).*|\s(?:#+|//)\s.*")
_LIST_ITEM: Final = re.compile(r"[\s-]*+(?:(?:path|source): )?[^\s=(]++(?:(?<=,) \S++)*+\s*")
_USES_FW: Final = re.compile(r"(?<![\w/.-])(?:fw|factorywager)(?![\w/.-]|://)")
RUNS_COMMAND: Final = re.compile(
    r"(?i)exec\w*[(.]|spawn|system\(|subprocess|popen|\$`|\b(?:sh|cat|sed|grep|source) (?!=)| --\w[\w-]+[ =]"
)
# A message that is still open. It may quote a command, but runs none.
_IN_MESSAGE: Final = re.compile(
    r"(?:\b(?:throw|raise|abort|puts)\b[\w. ]*\(?|(?i:error|exception|print|log|warn|info|fatal|panic|exit)\w*!?\()"
    r"\s*f?([\"'`])(?:(?!\1|\{[^{}]*\().)*$"
)

# What precedes a file that is only talked about, written, tested for, compared or excluded.
_NOT_READ_BEFORE: Final = re.compile(
    r"\b(?:echo|printf?|touch|rm|chmod|chown|ls|git(?! rev)|log\w*|warn\w*|info|error|die|fail|success|Write-\w+) "
    r"(?!.*(?:\$\(|[|<]))"
    r"|(?<!\bfor \w)\b(?i:your|the|an?|no|into|to|from|of|and|or|edit|check|update|create)d? `?$"
    r"|^(?!.*\bfor \w+ in ).*\bin `?$"
    r"|(?<![=-])> *[\"']?$|(?:\[|\btest|!) -[a-z] [\"']?$|\.(?:example|sample|template|dist)\b"
    r"|(?i:exclu|ignor|(?<!if-)exist|is_?file|wildcard|Test-Path|\b(?:omit|deny|skip)|watch(?:_file|\W*[:=])|inputs\W*:"
    r"|globalD|associations)"
    r"|(?:(?i:(?:starts?|ends?)_?with\??|has(?:pre|suf)fix|includes|contains|equals|set_key|(?:write|append)File\w*"
    r"|file_put_contents)\((?:[\w$]+, *|\()?|[=!]==? *)[\"'`]$"
)
_NOT_READ_AFTER: Final = re.compile(
    rf"[`']? (?:files?|is|not|and|with)\b|[\"')]+(?:\.(?:exists|is_file|write_text|touch)\(|{WRITE_MODE})"
)
_COPIES: Final = re.compile(r"\b(?:cp|mv|ln) .*\S [\"']?$")


class DotenvMention(NamedTuple):
    """One line that uses a dotenv file.

    Attributes:
        line: its number; 0 if it is not known.
        pipeline: the commands that read the file, in the extra mention that an ``export $(…)`` gets.
        other_files: the other dotenv files that those commands read.
    """

    path: str
    line: int = 0
    pipeline: ExportPipeline | None = None
    other_files: tuple[str, ...] = ()


def find_mentions(survey: Survey, files: Collection[str], loading: Collection[str]) -> dict[str, list[DotenvMention]]:
    """The unexplained lines for each of these files, from one pass over the repository.

    Args:
        loading: the files in which a known loader was found.
    """
    names = set(map(os.path.basename, files))
    needles = set(map(_choose_needle, names))
    targets = _FileIndex(survey, files)

    mentions: dict[str, list[DotenvMention]] = defaultdict(list)
    for path, text in _read_files(survey, set(map(os.fsencode, names))):
        is_code = path.rpartition(".")[2] in LANGUAGES
        written_lines = text.split("\n")
        lines = (strip_comments(text) if is_code else expand_variables(text)).split("\n")

        for index in _find_lines_with(needles, lines):
            for file, mention in _find_exports(targets, DotenvMention(path, index + 1), lines):
                mentions[file].append(mention)

            # A line that names fw, even in a comment such as "# fw: only the settings", needs no warning.
            if _USES_FW.search(written_lines[index]):
                continue
            # Tests usually make dotenv files of their own.
            if is_test_file(path):
                continue

            # Only a notebook's code cells are read, so its line numbers are not known.
            line_number = 0 if path.endswith(".ipynb") else index + 1
            for above, command, word in _find_words(path, lines, index, needles):
                named_files = [file for file in targets.locate(path, word) if file != path]
                if not named_files:
                    continue
                # A known loader, such as `node --env-file=.env`, explains the line.
                if path in loading and _is_loader(survey, path, "\n".join([*above, command])):
                    continue
                for file in named_files:
                    mentions[file].append(DotenvMention(path, line_number))
    return mentions


def _choose_needle(name: str) -> str:
    """Return the text that each mention of a file has. Code may write ``.env.test`` as ``.env.${mode}``."""
    return ".env" if is_dotenv_name(name) and ".env" in name else name


def _find_lines_with(needles: Collection[str], lines: Sequence[str]) -> Iterator[int]:
    """Yield the index of each line that has one of these texts, unless it is so long that it must be generated."""
    for index, line in enumerate(lines):
        if len(line) <= _MAX_LINE_LENGTH and any(needle in line for needle in needles):
            yield index


def _find_exports(
    targets: _FileIndex, place: DotenvMention, lines: Sequence[str]
) -> Iterator[tuple[str, DotenvMention]]:
    """The files that a line's ``export $(…)`` reads.  It counts in tests and beside `fw` too, since it can leak."""
    line = _COMMENT.sub("", lines[place.line - 1])
    for written in find_export_pipelines(os.path.basename(place.path), line):
        is_replaced = is_only_for_fw(written, line, lines[place.line :])
        pipeline = written._replace(is_literal=False) if is_replaced else written
        words = _WORD.findall(re.sub(r"\$\{\w+:?-([^{}]*)\}", r"\1", pipeline.commands))
        files = {word: targets.locate(place.path, mask_variables(word)) for word in words if "env" in word}
        for word, word_files in files.items():
            others = tuple(file for other in files if other != word for file in files[other])
            yield from ((file, place._replace(pipeline=pipeline, other_files=others)) for file in word_files)


def _read_files(survey: Survey, names: Collection[bytes]) -> Iterator[tuple[str, str]]:
    """The path and text of each script, source or configuration file that may mention one of these names."""
    unusual_names = [name for name in names if not _DOTENV.search(name)]  # such as .dev.vars
    binary_extensions: set[str] = set()

    for folder in track_search(_list_own_folders(survey)):
        for name in survey.folders[folder]:
            path = f"{folder}{os.sep}{name}"
            if path in survey.unrelated_code and not unusual_names:
                continue
            extension = os.path.splitext(name)[1]
            is_code = extension[1:] in LANGUAGES
            if extension in binary_extensions:
                continue
            if is_dotenv_name(name) or is_template(name) or _SKIPPED_FILE.search(name):
                continue
            # A test that is a shell script is still read, because its `export $(…)` can leak secrets.
            if is_code and is_test_file(name):
                continue

            raw = survey.read_code(path)
            if b"\0" in raw:
                # After one binary .png, the others are skipped, so that a folder of images costs one read.
                if extension and not is_code:
                    binary_extensions.add(extension)
            elif _DOTENV.search(raw) or any(unusual_name in raw for unusual_name in unusual_names):
                yield path, decode_text(raw)


def _list_own_folders(survey: Survey) -> Iterator[str]:
    """The folders that git does not ignore.  An editor's hidden folder counts even if it does."""
    rules = ExclusionRules((), (GITIGNORE,))
    own = {os.path.dirname(survey.top)}
    for folder, names in survey.folders.items():
        parent, name = os.path.split(folder)
        if parent not in own or (name in _SKIPPED_FOLDERS and folder != survey.top):
            continue
        if name.startswith(".") or not rules.check_excluded(folder, True):
            rules.enter_directory(folder, set(names))
            own.add(folder)
            yield folder


def _find_words(
    path: str, lines: Sequence[str], index: int, needles: Collection[str]
) -> Iterator[tuple[Sequence[str], str, str]]:
    """The file names that one line may read or edit, each after its statement's earlier lines and its command."""
    name = os.path.basename(path)
    line = _COMMENT.sub("", lines[index])
    # A Makefile's "run: .env" only lists a prerequisite.
    if is_makefile(name) and re.match(r"[^\t=:]*:(?!:?=)", line):
        return

    # The statement's first line may tell what the name is for, as "exclude:" does above a list.
    above = _list_lines_above(lines, index)
    continues_command = bool(above) and len(split_list(" ".join(above))) == 1
    head = above[0][:_MAX_LINE_LENGTH].rstrip("\\") if continues_command else ""

    # The scripts of package.json and composer.json are shell commands, in which a name needs no quotes.
    quotes_names = name.rpartition(".")[2] in (*LANGUAGES, "json") and name not in ("package.json", "composer.json")
    previous_line = lines[index - 1][-_MAX_LINE_LENGTH:] if index else ""
    before_last_name = line[: max(map(line.rfind, needles))]
    is_message = _IN_MESSAGE.search(previous_line + before_last_name) is not None

    with_defaults = re.sub(r"\$\{\w+:?-([^{}]*)\}", r"\1", line)  # ${ENV_FILE:-.env} becomes .env
    for command in split_list(with_defaults):
        for before, word, after in _split_at_file_names(command, needles):
            # In code, a name that is only part of a string counts only in a command, as in os.system("cat .env").
            is_whole_string = before.endswith(("'", '"', "`", "=")) and after.startswith(("'", '"', "`"))
            if quotes_names and not is_whole_string:
                if is_message or not RUNS_COMMAND.search(command):
                    continue
            # The last argument of `cp defaults .env` is written, not read.
            if _COPIES.search(before) and not after.strip(" \"',)"):
                continue
            if _NOT_READ_BEFORE.search(f"{head} {before}") or _NOT_READ_AFTER.match(after):
                continue
            yield above, command, word


def _split_at_file_names(command: str, needles: Collection[str]) -> Iterator[tuple[str, str, str]]:
    """Yield the text before, the path, and the text after, for each path whose file name has one of the needles."""
    for match in _WORD.finditer(command):
        written = match[0]
        if written.startswith("*"):  # a pattern such as *.env
            continue
        path = mask_variables(re.sub(r"\$\{?HOME\b\}?", "~", written))
        if not any(needle in path.rpartition("/")[2] for needle in needles):
            continue

        before, after = command[: match.start()], command[match.end() :]
        # Neither the property in config().env nor the regular expression \.env is a file.
        if written.startswith(".") and before.endswith((")", "]", "?", "\\")):
            continue
        yield before, path, after


def _list_lines_above(lines: Sequence[str], index: int) -> Sequence[str]:
    """The earlier lines of a statement: those that this one continues, or a list's key and its other items."""

    def measure_indent(line: str) -> int:
        return len(line) - len(line.lstrip(" \t-"))

    start, limit = index, max(0, index - _MAX_STATEMENT_LINES)
    while start > limit and lines[start - 1].endswith("\\"):
        start -= 1
    if start == index and _LIST_ITEM.fullmatch(_COMMENT.sub("", lines[index])):
        indent = measure_indent(lines[index])
        keys = (
            line_index
            for line_index in range(index - 1, limit - 1, -1)
            if lines[line_index].strip() and measure_indent(lines[line_index]) < indent
        )
        start = next(keys, index)
    return lines[start:index]


def _is_loader(survey: Survey, path: str, statement: str) -> bool:
    if path.rpartition(".")[2] in LANGUAGES:  # the loader may get the name through any variable
        return not RUNS_COMMAND.search(statement.rpartition("\n")[2])
    if path.endswith((".yml", ".yaml")) and re.match(r"\s*(?:env_file|volumes):", statement):
        return True  # `find_compose_uses` has judged it
    return any(use.loader and use.paths for use in find_script_uses(survey, path, statement))


class _FileIndex:
    """The files that are searched for, by folder."""

    def __init__(self, survey: Survey, files: Collection[str]) -> None:
        self._survey = survey
        self._inside: dict[str, list[str]] = defaultdict(list)
        self._below: dict[str, list[str]] = defaultdict(list)
        for file in files:
            self._inside[os.path.dirname(file)].append(file)
            for folder in survey.list_parents(os.path.dirname(file)):
                self._below[folder].append(file)

    def locate(self, path: str, word: str) -> list[str]:
        """The files that a word in a file means: the nearest ones above it, or for a bare name, those of its app."""
        if word.startswith("~"):
            return []
        relative = re.sub(r".*\*[^/]*/", "", word + "*" if word.endswith(".") else word).lstrip("/@")
        folder = os.path.dirname(path)
        for parent in self._survey.list_parents(folder):
            pattern = os.path.normpath(os.path.join(parent, relative))
            matching = [file for file in self._inside.get(os.path.dirname(pattern), ()) if match_path(file, pattern)]
            if matching and not relative.endswith("/"):
                return matching
        below = self._below.get(self._survey.find_project(folder), ()) if "/" not in relative else ()
        return [file for file in below if os.path.basename(file) == relative]
