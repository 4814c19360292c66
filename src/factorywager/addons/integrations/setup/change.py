"""The types and text-editing helpers that the integrations share.

`ToolChange` holds the new texts of a tool's files. `LoginCall` is a command that makes the tool print a login, which
shows that it gets the login from the store before the old copy is lost.
"""

import re
from collections.abc import Callable, Collection, Mapping, Sequence
from shlex import quote
from typing import Any, Final, NamedTuple
lazy import json

from factorywager.errors import ConflictError, CorruptError, NotFoundError
from factorywager.model.paths import identify_path
lazy from factorywager.system.files.exchange import read_if_exists
lazy from factorywager.system.files.reading import FileKind

type Exists = Callable[[str], bool]

# The first lines of a script that several tools may share. The undo of the last such tool removes it.
SHARED_SCRIPT_HEADER: Final = "#!/bin/sh\n# made by `factorywager integrate`\n"
SCRIPT_HEADER: Final = "#!/bin/sh\n"


class IndexLogin(NamedTuple):
    """The login in the URL of a package index.

    Attributes:
        url: as the tool asks for it, without the login.
        password: ``None`` if the URL has only a user.
    """

    url: str
    host: str
    user: str
    password: str | None

    @property
    def account(self) -> tuple[str, str]:
        return self.host, self.user


class ToolChange(NamedTuple):
    """A planned change to a tool's files, and the values that move to the store.

    Attributes:
        texts: of the files, in the order of `Integrable.paths`; ``None`` for one that is not there and stays so.
        values: what leaves the files for the store, by the names of its entries.
        entry: the entry without which the tool fails from now on, if it is not among ``values``.
        index_logins: those in pip's or uv's URLs, whose passwords leave the files too.
        advice: a step for the user, because no file of the tool can set it.
        warnings: settings that override ours; shown even if no file changes.
        removed: entries and values that leave the files, which can have several values for one entry. Those that are
            not in ``values`` go to the entry's history.
        unmoved: a warning for each credential that stays in plaintext.
        url_tokens: the same for each URL whose user looks like a token, with its login. It is none if it has a password
            in the store.
    """

    texts: Sequence[str | None]
    values: Mapping[str, str] = frozendict()
    entry: str | None = None
    index_logins: Sequence[IndexLogin] = ()
    advice: str | None = None
    warnings: Sequence[str] = ()
    removed: Sequence[tuple[str, str]] = ()
    unmoved: Sequence[str] = ()
    url_tokens: Sequence[tuple[str, IndexLogin]] = ()

    @property
    def passwords(self) -> dict[tuple[str, str], str]:
        """The passwords of ``index_logins``, by service and user, for `integrations.passwords`."""
        return name_passwords(self.index_logins)

    def list_surplus(self) -> list[tuple[str, str]]:
        """Return the entries and values that only a history will keep."""
        return [(name, value) for name, value in dict.fromkeys(self.removed) if value not in ("", self.values[name])]


def name_passwords(
    logins: Sequence[IndexLogin], by_url: Collection[tuple[str, str]] = ()
) -> dict[tuple[str, str], str]:
    """Return the passwords by service and user. The service is the host, unless its user has several passwords there.

    Args:
        by_url: further hosts and users that need an entry for each URL.
    """
    passwords = {}
    for login in logins:
        if login.password is None:
            continue
        of_account = {other.password for other in logins if other.account == login.account} - {None}
        service = login.url if len(of_account) > 1 or login.account in by_url else login.host
        passwords[service, login.user] = login.password
    return passwords


def expand_home(path: str, home: str) -> str:
    """A path from a variable whose tool reads ``~`` in it."""
    return home + path[1:] if path == "~" or path.startswith("~/") else path


def split_path_list(paths: str, environment: Mapping[str, str]) -> list[str]:
    """Split a list of paths. The separator is a semicolon on Windows, which is detected by ``APPDATA``."""
    return [path for path in paths.split(";" if environment.get("APPDATA") else ":") if path]


def build_launcher(path: str, text: str | None, program: str, beginning: str = SCRIPT_HEADER) -> str:
    """The file at the path by which a tool starts our program: a script, and on Windows a copy of the program.

    The script also finds a program that was installed anew elsewhere, as with another version of Python.

    Raises:
        NotFoundError: the program is no executable that could be copied.
    """
    if not path.endswith(".exe"):
        name = program.rpartition("/")[2]
        return f'{beginning}program={quote(program)}\n[ -x "$program" ] || program={name}\nexec "$program" "$@"\n'
    if text is None:
        # an installer's launcher has the path of its Python, so it works under any name and in any directory
        launcher = read_if_exists(identify_path(program), FileKind("an executable", 16 << 20))
        if not is_executable(launcher):
            raise NotFoundError(f"executable not found: {path}", hint=f"copy {program} to that path, then try again")
        return (launcher or b"").decode("utf-8", "surrogateescape")
    return text


def is_executable(content: bytes | None) -> bool:
    """Whether it is a program for Windows, and not a text."""
    return content is not None and content.startswith(b"MZ") and b"\0" in content


def strip_windows_marks(text: str | None) -> str | None:
    """Return a text without a BOM, and with LF in place of CRLF."""
    return text and text.removeprefix("\ufeff").replace("\r\n", "\n")


def restore_windows_marks(edited: str | None, original: str | None) -> str | None:
    """Return an edited result of `strip_windows_marks` with the BOM and the line endings of the original."""
    if edited == strip_windows_marks(original):
        return original
    original = original or ""
    mark, newline = "\ufeff" * original.startswith("\ufeff"), "\r\n" if "\r\n" in original else "\n"
    return edited and mark + edited.replace("\n", newline)


def append_block(text: str | None, block: str) -> str:
    """A text with more lines at its end; the same one if it has them already."""
    text = text or ""
    if block in text:
        return text
    return f"{text}{'' if not text or text.endswith(chr(10)) else chr(10)}{block}"


def insert_below(text: str, number: int, line: str) -> str:
    """A text with one more line below the one of this number."""
    lines = text.splitlines(keepends=True)
    head = lines[number] if lines[number].endswith("\n") else f"{lines[number]}\n"
    return "".join([*lines[:number], head, f"{line}\n", *lines[number + 1 :]])


def drop_lines(text: str, unwanted: Callable[[str], object]) -> str:
    """An INI or TOML text without some lines, and without the header of a section that only they were in."""
    kept = []
    for section in re.split(r"^(?=[ \t]*\[)", text, flags=re.MULTILINE):
        lines = section.splitlines(keepends=True)
        left = [line for line in lines if not unwanted(line)]
        if left != lines and re.fullmatch(r"[ \t]*\[[^]]*\]\s*", "".join(left)):
            left = left[1:]
        kept += left
    return "".join(kept)


def find_section(text: str, section: str) -> int | None:
    """The number of a section's first line in an INI file; a comment may stand behind it."""
    form = re.compile(rf"\s*\[{re.escape(section)}\]")
    return next((number for number, line in enumerate(text.splitlines()) if form.match(line)), None)


def parse_json_object(text: str | None, path: str) -> dict[str, Any]:
    """The JSON object in a file; an empty one if there is no file.

    Raises:
        CorruptError: the file holds something else.
    """
    try:
        document: Any = json.loads(text) if text and text.strip() else {}
    except ValueError:
        document = None
    if not isinstance(document, dict):
        raise CorruptError(f"{path} does not contain a valid JSON object", hint="fix the file, then try again")
    return document


def format_json_like(document: Mapping[str, Any], template: str | None) -> str:
    """JSON as docker and terraform write it, with the indentation of the former text."""
    _, _, first = (template or "").partition("\n")
    indent = first[: len(first) - len(first.lstrip(" \t"))] or "\t"
    return json.dumps(document, indent=indent, ensure_ascii=False) + (
        "\n" if template and template.endswith("\n") else ""
    )


def setting_conflict_error(path: str, what: str) -> ConflictError:
    """Return the error for a file whose existing setting conflicts with ours."""
    return ConflictError(f"cannot update {path}: {what}", hint="change or remove that setting, then try again")


class ToolLogin(NamedTuple):
    """A login for a tool.

    Attributes:
        entry: the entry's name; of a password, the host.
        value: as the store has it.
        user: of a password; the names of entries have theirs.
    """

    entry: str
    value: str
    user: str = ""


class LoginCall(NamedTuple):
    """A program that prints a login, and needs no network for that.

    Attributes:
        argv: the program, by its path or its name, and its arguments.
        shows: whether a text that it has printed is the login; any error that reading it raises means no.
        given: its standard input.
        environment: its variables, besides the user's; ``None`` takes one away.
        unknown: the exit statuses of versions that do not know this call.
        name: what people read in the place of the arguments.
        hint: what to do if it does not print the login.
        checks: whether it shows only that the tool takes its changed file, so that the next call has to get the login.
    """

    argv: Sequence[str]
    shows: Callable[[str], bool]
    given: str = ""
    environment: Mapping[str, str | None] = frozendict()
    unknown: Collection[int] = ()
    name: str = ""
    hint: str = ""
    checks: bool = False


def expect_output(value: str) -> Callable[[str], bool]:
    """Return a check that the output is exactly this value, with an optional trailing newline."""
    return lambda output: output.rstrip("\r\n") == value.rstrip("\r\n")
