"""`edit`: real editors leave no text on disk. Tests of what is stored use a script as the editor."""

import os
import sys
import time
from ast import literal_eval
from pathlib import Path

import pytest

from harness.command_line import CommandLine
from harness.parts import require
from harness.process import eventually
from harness.runner import git
from harness.terminal import Terminal

OLD, NEW = f"made-up-{os.getpid()}-7Qb2aZ93", f"changed-{os.getpid()}-8Rc3bY84"  # other processes run these tests too
_STARTED = time.time() - 2  # file systems round their times down

# An editor that saves by renaming, as many do; it also says where it was and with what.
_RENAMING = """#!{python}
import os, sys
path = sys.argv[-1]
open({log!r}, "w").write(repr([sys.argv[1:], os.environ["TMPDIR"], open(path).read()]))
with open(path + "~", "w") as file:
    file.write({text!r})
os.replace(path + "~", path)
"""


@pytest.fixture
def token(command: CommandLine) -> CommandLine:
    command.fw("set token", stdin=OLD)
    return command


def _editor(command: CommandLine, text: str, name: str = "editor") -> Path:
    """Have a script edit; returns where it logs what it saw."""
    script, log = command.directory / name, command.directory / "log"
    script.write_text(_RENAMING.format(python=sys.executable, log=str(log), text=text))
    script.chmod(0o755)
    command.env["EDITOR"] = str(script)
    return log


def _copies() -> list[Path]:
    """Files that are left with either text: in the home directory, in memory, or where editors put theirs."""
    places = [os.environ["HOME"], "/dev/shm", os.environ["XDG_RUNTIME_DIR"], "/var/tmp"]
    # Path.rglob fails if another process removes a folder meanwhile
    files = (Path(folder, name) for place in places for folder, _, names in os.walk(place) for name in names)
    return [path for path in files if _has_text(path)]


def _has_text(path: Path) -> bool:
    try:
        # Older files cannot have the texts, and /var/tmp can be large.
        data = path.read_bytes() if path.is_file() and path.stat().st_ctime >= _STARTED else b""
    except OSError:
        return False
    return OLD.encode() in data or NEW.encode() in data


@pytest.fixture
def homes(token: CommandLine) -> CommandLine:
    """A user whose editors keep backups, swap files and histories below the home directory."""
    home = Path(os.environ["HOME"])
    for name in ("swap", "backup", "undo"):
        (home / name).mkdir()
    (home / ".vimrc").write_text(
        "set directory=~/swap// updatecount=1 backup backupdir=~/backup undofile undodir=~/undo viminfo='100,<50\n"
    )
    (home / ".nanorc").write_text(f"set backup\nset backupdir {home}/backup\nset historylog\nset locking\n")
    return token


@pytest.mark.external
@pytest.mark.parametrize(
    ("program", "keys"),
    [("vim", "yycc{}\x1b:wq\r"), ("vi", "yycc{}\x1b:w\r:wq\r"), ("nano", "\x0b{}\x18y\r")],
)
def test_edit_with_vim_or_nano_stores_the_new_value_and_leaves_no_temporary_file(
    program: str, keys: str, homes: CommandLine
) -> None:
    (path,) = require(program)
    line = [sys.executable, "-m", "factorywager", "edit", "token"]
    terminal = Terminal(line, env={**homes.env, "TERM": "xterm", "EDITOR": path}, directory=homes.directory)
    terminal.expect(OLD)
    (folder,) = {path.parent for path in _copies()}
    assert folder.name.startswith("fw-run-")
    terminal.type(keys.format(NEW))
    terminal.expect("Stored com.factorywager.cli/token")
    assert terminal.end() == 0
    assert homes.fw("get token").out == f"{NEW}\n".encode()
    eventually(lambda: not _copies(), "the folder is gone")


def test_edit_runs_the_editor_in_a_temporary_folder_and_leaves_no_copy_of_the_value(token: CommandLine) -> None:
    log = _editor(token, f"{NEW}\n")
    done = token.fw("edit token")
    assert done.out == b"", done.err
    arguments, folder, text = eval(log.read_text())
    assert (Path(arguments[-1]).name, str(Path(arguments[-1]).parent), text) == ("token", folder, f"{OLD}\n")
    assert token.fw("get token").out == f"{NEW}\n".encode()
    assert _copies() == []


@pytest.mark.parametrize(
    ("name", "options"),
    [
        ("code", ["--wait", "--new-window", "--disable-extensions", "--no-cached-data", "--user-data-dir", "{}/code"]),
        ("emacsclient", []),
    ],
)
def test_edit_passes_editor_specific_options(name: str, options: list[str], token: CommandLine) -> None:
    log = _editor(token, f"{NEW}\n", name)
    token.fw("edit token")
    arguments, folder, _ = eval(log.read_text())
    assert arguments[:-1] == [option.format(folder) for option in options]


def test_blank_editor_variable_falls_back_to_vi(token: CommandLine) -> None:
    _editor(token, f"{NEW}\n", "vi")
    token.env |= {"EDITOR": " ", "PATH": f"{token.directory}:{os.environ['PATH']}"}
    token.fw("edit token")
    assert token.fw("get token").out == f"{NEW}\n".encode()


@pytest.mark.parametrize(
    ("text", "stored"), [("a\nb\n", "a\nb"), ("a\n\n", "a\n"), ("no end", "no end"), ("a\r\n", "a")]
)
def test_edit_strips_one_trailing_newline(text: str, stored: str, token: CommandLine) -> None:
    _editor(token, text)
    token.fw("edit token")
    assert token.fw("get -n token").out == stored.encode()


def test_edit_stores_no_new_version_if_the_text_is_unchanged(token: CommandLine) -> None:
    token.env["EDITOR"] = "true"
    done = token.fw("edit token --json")
    assert done.json()["outcome"] == "unchanged"
    assert len(token.fw("history token --json").json()) == 1


def test_edit_deletes_a_secret_whose_text_was_emptied_only_with_the_yes_flag(token: CommandLine) -> None:
    _editor(token, "")
    done = token.fw("edit token", status=2)
    assert "the value is empty; nothing was stored" in done.err
    token.fw("get token")
    token.fw("edit token --yes")
    token.fw("get token", status=3)


def test_edit_creates_a_new_secret_except_in_a_dry_run(token: CommandLine) -> None:
    _editor(token, NEW)
    done = token.fw("edit new --dry-run")
    assert "Would store" in done.err
    token.fw("get new", status=3)
    token.fw("edit new")
    assert token.fw("get new").out == f"{NEW}\n".encode()


def test_edit_keeps_the_expiry_date(token: CommandLine) -> None:
    token.fw("set token --expires 90d", stdin="one")
    before = token.fw("list --json").json()[0]["expires"]
    _editor(token, NEW)
    token.fw("edit token")
    assert token.fw("list --json").json()[0]["expires"] == before


@pytest.mark.parametrize(
    ("editor", "status", "said"),
    [
        ("false", 17, "false exited with an error; nothing was changed"),
        ("no-such-editor", 17, "command not found"),
        ("rm", 17, "moved or deleted the temporary file"),
        ("vim 'x", 2, "an unclosed quote"),
        ("sh -c 'printf \"a\\0b\" > $0'", 2, "null bytes"),
        (
            f"sh -c '{sys.executable} -m factorywager set token other; echo x > $0'",
            12,
            "while you were editing",
        ),
    ],
)
def test_failed_edit_stores_nothing_and_leaves_no_copy(editor: str, status: int, said: str, token: CommandLine) -> None:
    token.env["EDITOR"] = editor
    done = token.fw("edit token", status=status)
    assert said in done.err, done.err
    assert token.fw("get token").out in (f"{OLD}\n".encode(), b"other\n")
    assert _copies() == []


def test_edit_fails_without_an_in_memory_file_system(token: CommandLine, monkeypatch: pytest.MonkeyPatch) -> None:
    from factorywager.cli.secrets.editor import Editor
    from factorywager.errors import PlatformError
    from factorywager.system.supervision import files

    monkeypatch.setattr(files, "_mounts", dict)  # as on macOS, which has no /proc
    with pytest.raises(PlatformError, match="must not be written to disk"):
        Editor("token", os.environ)


def _at_terminal(command: CommandLine) -> Terminal:
    line = [sys.executable, "-m", "factorywager", "edit", "token"]
    return Terminal(line, env={**command.env, "TERM": "dumb", "COLUMNS": "200"}, directory=command.directory)


def test_emptied_text_prompts_before_deleting_the_secret(token: CommandLine) -> None:
    _editor(token, "\n")
    for answer, status in (("n", 6), ("y", 0)):
        terminal = _at_terminal(token)
        terminal.expect("The file is empty. Delete com.factorywager.cli/token from the vault? [y/N]")
        terminal.type(f"{answer}\n")
        assert terminal.end() == status
    token.fw("get token", status=3)


def test_edit_offers_to_reopen_the_editor_if_the_edited_text_cannot_be_stored(token: CommandLine) -> None:
    """The first time the editor leaves a NUL; then it finds that text again, and corrects it."""
    token.env["EDITOR"] = (
        f'sh -c \'if grep -q {OLD} $0; then printf "new\\0text" > $0; else tr -d "\\0" < $0 > x; cp x $0; fi\''
    )
    terminal = _at_terminal(token)
    terminal.expect("Edit again? [y/N]")
    terminal.type("y\n")
    assert terminal.end() == 0
    assert token.fw("get token").out == b"newtext\n"


@pytest.mark.external
def test_edit_warns_and_suggests_a_wait_flag_if_the_editor_exits_immediately(token: CommandLine) -> None:
    # The clock is stopped, because even `true` can take seconds on a busy machine.
    code = "from factorywager.cli.secrets import editor; editor.monotonic = lambda: 0; import factorywager.__main__"
    done = token.shell(f'EDITOR=true "$PYTHON" -c "{code}" edit token')
    assert "warning: true exited immediately" in done.err
    assert "--wait" in done.err
    _editor(token, NEW)
    assert "warning" not in token.fw("edit token").err


@pytest.mark.external
@pytest.mark.parametrize("line", ["~/vim", '"$HOME/vim" -u ~/rc', "LANG=C ${HOME}/vim", "~/vim '$HOME'"])
def test_editor_is_expanded_as_git_does(line: str, token: CommandLine) -> None:
    log = _editor(token, NEW, f"{os.environ['HOME']}/vim")
    token.env["EDITOR"] = line
    (token.directory / "file").touch()
    env = {name: value for name, value in token.env.items() if name != "GIT_EDITOR"} | {"TMPDIR": str(token.directory)}
    git(token.directory, "config --file file --edit", env=env)
    expected = literal_eval(log.read_text())[0][:-1]
    token.fw("edit token")
    assert token.fw("get token").out == f"{NEW}\n".encode()
    assert literal_eval(log.read_text())[0][: len(expected) + 3] == [*expected, "-n", "-i", "NONE"]
