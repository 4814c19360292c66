"""The wrappers that `guard` installs around the output functions of logging, warnings and the interpreter."""

import linecache
import logging
import sys
import threading
import traceback
import warnings
from collections.abc import Callable
from functools import wraps
from types import SimpleNamespace, TracebackType
from typing import Any, Final
from weakref import WeakSet

from . import Redactor
from .records import redact_record

redactor: Final = Redactor({})  # of all hooks
_reporting: Final = WeakSet([redactor])  # those whose values no report of a failed handler shows
_hooks: Final[list[Callable[..., Any]]] = []


def install() -> None:
    """Put each hook before what is there now, unless that is the hook."""
    for owner, name, make in (
        (logging.Handler, "handle", _handle),
        (warnings, "showwarning", _showwarning),
        (sys, "excepthook", _excepthook),
        (sys, "unraisablehook", _unraisablehook),
        (threading, "excepthook", _thread_excepthook),
        (traceback, "print_exc", _print_exc),  # socketserver and wsgiref use it; multiprocessing, when a child ends
    ):
        _wrap(owner, name, make)
    install_reports(redactor)


def install_reports(hiding: Redactor) -> None:
    """Hide the values of this redactor in what logging prints when a handler fails.

    Python adds the exception that is being logged, whatever record the handler got.
    """
    _reporting.add(hiding)
    _wrap(logging.Handler, "handleError", _handle_error)


def _wrap(owner: Any, name: str, make: Callable[..., Any]) -> None:
    present = getattr(owner, name)
    if present not in _hooks:
        hook = wraps(present)(make(present))
        _hooks.append(hook)
        setattr(owner, name, hook)


def _handle(present: Callable[..., Any]) -> Callable[..., Any]:
    return lambda handler, record: present(handler, redact_record(redactor, record))


def _handle_error(present: Callable[..., Any]) -> Callable[..., Any]:
    def hook(handler: logging.Handler, record: logging.LogRecord) -> None:
        info: Any = sys.exc_info()
        if info[1] is not None:
            for reporting_redactor in tuple(_reporting):
                info = reporting_redactor.within(info)
        frames = sys.exc_info()[2]  # from these, logging finds the line that logged
        _call_while_handling(info[1], frames, lambda: present(handler, record))

    return hook


def _print_exc(present: Callable[..., Any]) -> Callable[..., Any]:
    def hook(*args: Any, **options: Any) -> None:
        _, error, frames = redactor.within(sys.exc_info())
        _call_while_handling(error, frames, lambda: present(*args, **options))

    return hook


def _call_while_handling(error: BaseException | None, frames: TracebackType | None, report: Callable[[], None]) -> None:
    """Call this function while this exception is being handled."""
    if error is None:
        report()
        return
    context = error.__context__
    try:
        raise error
    except type(error):
        error.__context__ = context  # `raise` has put the one there that was being handled
        error.__traceback__ = frames
        report()


def _showwarning(present: Callable[..., Any]) -> Callable[..., Any]:
    def hook(
        message: Warning | str, category: type, filename: str, lineno: int, file: Any = None, line: str | None = None
    ) -> None:
        source = linecache.getline(filename, lineno) if line is None else line
        present(redactor.within(message), category, filename, lineno, file, redactor.text(source))

    return hook


def _excepthook(present: Callable[..., Any]) -> Callable[..., Any]:
    def hook(*info: Any) -> None:
        clean = redactor.within(info)
        if present is sys.__excepthook__:
            _print(clean)
        else:
            present(*clean)

    return hook


def _unraisablehook(present: Callable[..., Any]) -> Callable[..., Any]:
    def hook(args: Any) -> None:
        kind, error, frames = redactor.within((args.exc_type, args.exc_value, args.exc_traceback))
        message, origin = redactor.within([args.err_msg or "Exception ignored in", args.object])
        if present is sys.__unraisablehook__:
            _print((kind, error, frames), f"{message}: {origin!r}" if origin is not None else f"{message}:")
        else:
            clean = {"exc_type": kind, "exc_value": error, "exc_traceback": frames}
            present(SimpleNamespace(**clean, err_msg=args.err_msg and message, object=origin))

    return hook


def _thread_excepthook(present: Callable[..., Any]) -> Callable[..., Any]:
    def hook(args: Any) -> None:
        clean = redactor.within((args.exc_type, args.exc_value, args.exc_traceback))
        if present is not threading.__excepthook__:
            present(threading.ExceptHookArgs((*clean, args.thread)))
        elif args.exc_type is not SystemExit:
            name = args.thread.name if args.thread is not None else threading.get_ident()
            _print(clean, f"Exception in thread {redactor.text(str(name))}:")

    return hook


def _print(info: Any, heading: str | None = None) -> None:
    """Print an exception as the interpreter does."""
    if sys.stderr is not None:
        text = "".join(traceback.format_exception(*info))
        sys.stderr.write(text if heading is None else f"{heading}\n{text}")
        sys.stderr.flush()
