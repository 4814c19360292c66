"""`main`: from an argument list to an exit status.

The statuses are those of ``errors.py``, and: 0 done, 70 a bug in this program, 130 stopped by Ctrl-C, 141 the reader of
the output has gone away.
"""

from __future__ import annotations

import os
import sys

# Nothing else here, not even `typing`: `program` prepares the interpreter before anything large is imported.
TYPE_CHECKING = False
if TYPE_CHECKING:
    from collections.abc import Callable, Sequence
    from typing import Final, NoReturn, TypeAlias

    from .output import Output
    from .session import Session

    Run: TypeAlias = Callable[[Sequence[str], Output, bool], int]  # arguments; whether the process ends with them

BUG: Final = 70  # sysexits(3): EX_SOFTWARE
STOPPED: Final = 130  # 128 + SIGINT, as a shell reports it
OUTPUT_CLOSED: Final = 141  # 128 + SIGPIPE


def program(*words: str, run: Run | None = None) -> NoReturn:
    """The console script: run `main`, and end the process.

    Args:
        words: put before the arguments; see ``helpers.py``.
        run: the work of a program other than ``factorywager``.

    Collecting garbage during imports would take a tenth of a command's time, and finalizing the interpreter a quarter
    (measured with CPython 3.11).  The session is closed by then; the kernel frees the rest.
    """
    import gc

    gc.set_threshold(50_000)
    if sys.platform == "linux":
        from ..transports.libc import leave_no_dump

        leave_no_dump()
    elif sys.platform == "win32" and sys.stderr is not None and not sys.stderr.isatty():
        # UTF-8 like stdout, instead of the ANSI code page
        sys.stderr.reconfigure(encoding="utf-8", errors="backslashreplace")  # type: ignore[union-attr]
    _fill_standard_descriptors()
    os._exit(
        _exit_status([*words, *sys.argv[1:]], alone=True, run=run or run_line)
    )  # nothing of ours is buffered: see `output`


def _fill_standard_descriptors() -> None:
    """Open the standard descriptors that the caller has closed, so that no file or socket of ours gets their numbers.

    A value would be written into it.  Each is opened the wrong way round: what is written to standard output, or read
    from standard input, still fails.
    """
    if os.name == "nt":
        return
    for number in (0, 1, 2):
        try:
            os.fstat(number)
        except OSError:
            from ..transports.files.descriptor import fill_standard

            fill_standard(number)


def main(argv: Sequence[str] | None = None) -> int:
    """Run one command line and return its exit status; never raises, never exits."""
    return _exit_status(sys.argv[1:] if argv is None else argv, alone=False, run=run_line)


def _exit_status(argv: Sequence[str], *, alone: bool, run: Run) -> int:
    """Run one command line; ``alone``: the process ends with it."""
    from ..errors import FactoryWagerError, NotFoundError
    from .output import Output, OutputClosed, use_colours

    output = Output()
    use_colours("auto")
    try:
        return run(argv, output, alone)
    except KeyboardInterrupt:
        return STOPPED
    except OutputClosed:
        return OUTPUT_CLOSED
    except FactoryWagerError as error:
        output.error(error)
        return error.exit_status
    except Exception as error:  # noqa: BLE001 - a bug is reported like an error, without a traceback's values
        if isinstance(error, FileNotFoundError) and _is_nowhere():
            output.failure("the current directory no longer exists", "change to another directory")
            return NotFoundError.exit_status
        _report_bug(error, output)
        return BUG


def run_line(argv: Sequence[str], output: Output, alone: bool, begin: Callable[..., Session] | None = None) -> int:
    """Run one command line, and return its exit status; raises what stops it.

    Args:
        alone: whether the process ends with it.
        begin: makes the session, as `Session` does.
    """
    if "_ARGCOMPLETE" in os.environ:
        from .completion import complete

        complete()
    from .output import use_colours
    from .reader import split
    from .registry import FORMER, NAMES, load

    line = split(argv)
    if line.command not in NAMES and line.command not in FORMER:
        from .help import answer

        return answer(line)
    program, command = f"fw {line.command}", load(line.command)
    from .reader import HelpWanted, read

    try:
        options = read(command.Options, line.arguments, program, line.before)
    except HelpWanted:
        from .help import explain

        return explain(program, command)
    output.quiet, output.as_json = options.quiet, options.json
    use_colours(options.color)
    if line.command in FORMER:
        output.warning(f"`{program}` is deprecated; use `fw {FORMER[line.command]}`")
    for text in options.outdated:
        output.warning(text)

    from ..errors import FactoryWagerError
    from ..model.settings import FORWARDED, is_behind_broker
    from .results import show
    from .session import Session

    if is_behind_broker():
        from ..broker.environment import refuse

        refuse(line.command, options)

    if "WSL_DISTRO_NAME" in os.environ:  # `is_wsl`, without its import
        from ..project.location import enter_stored_spelling

        enter_stored_spelling()
    session = (begin or Session)(line.command, options, output, alone=alone)
    if session.settings.store == FORWARDED:
        from ..forwarding.refusal import reject_writing_command

        reject_writing_command(line.command)
    with output.showing_warnings(mark=not session.dry_run):
        try:
            session.check_profile()
            return show(command.run(session, options), output)
        except FactoryWagerError as error:
            if error.service is not None and error.name is not None:
                from ..entries.error_wording import reword_error
                from ..model import Ref

                reword_error(session, error, Ref(error.service, error.name))
            raise
        finally:
            session.close()


def _is_nowhere() -> bool:
    """Whether the current directory was removed, which fails in too many places to be caught in each."""
    try:
        os.getcwd()
    except FileNotFoundError:
        return True
    return False


def debugging() -> bool:
    """Whether the user wants to see tracebacks."""
    from ..errors import FactoryWagerError
    from ..model.settings import Settings

    try:
        return Settings.current().debug
    except FactoryWagerError:  # a wrong value there was meant to show more, too
        return True


def _report_bug(error: Exception, output: Output) -> None:
    """Report the kind of error, and nothing of its text, which may contain a value."""
    if debugging():
        from traceback import format_tb

        for entry in format_tb(error.__traceback__):
            for row in entry.splitlines():
                output.note(row)
    output.failure(
        f"internal error ({type(error).__name__}); this is a bug in FactoryWager",
        "run the command again with FACTORYWAGER_DEBUG=1 and include the output in a bug report",
    )
