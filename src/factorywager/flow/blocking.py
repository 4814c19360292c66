"""The blocking driver for flows, and `scrub_error`, which removes secrets from outgoing errors.

This module never imports asyncio, because that import takes longer than reading a secret.
"""

import contextlib
import os
from typing import Final

from factorywager.errors import FactoryWagerError, understood

from . import forks
from .request import Flow

_PACKAGE_DIR: Final = os.path.dirname(os.path.dirname(__file__)) + os.sep
_STDLIB_DIR: Final = os.path.dirname(os.__file__) + os.sep
_SITE_PACKAGES: Final = _STDLIB_DIR + "site-packages"


def run[T](flow: Flow[T]) -> T:
    """Run a flow to its end on this thread; return what it returns, or raise what it raises."""
    forks.detect_fork()
    try:
        request = next(flow)
        while True:
            try:
                result = request.perform()
            except BaseException as error:  # noqa: BLE001 - the flow decides what to do with it
                request = flow.throw(error)
            else:
                request = flow.send(result)
    except StopIteration as end:
        return end.value  # type: ignore[no-any-return]
    except BaseException as error:
        scrub_error(error)
        if (translated := understood(error)) is error:
            raise
        raise translated from None
    finally:
        flow.close()


def scrub_error(error: BaseException) -> None:
    """Clear the local variables in an error's traceback, and drop the error that it replaces.

    Some reporters show the local variables of a traceback (`traceback` with ``capture_locals``, pytest ``-l``, Sentry).
    These may hold a value that was passed as `str`, a token, or a server's response. An error also keeps the error that
    it replaces, and a `UnicodeDecodeError` contains the whole text.

    Line numbers are kept, and so are errors that the application was handling. Only frames of this library and of the
    standard library are cleared, never the application's.
    """
    seen = set()
    current: BaseException | None = error
    while current is not None and id(current) not in seen:  # an application can create a cycle
        seen.add(id(current))

        traceback = current.__traceback__
        while traceback is not None:
            file = traceback.tb_frame.f_code.co_filename
            if file.startswith(_PACKAGE_DIR) or (file.startswith(_STDLIB_DIR) and not file.startswith(_SITE_PACKAGES)):
                with contextlib.suppress(RuntimeError):  # the frame is still executing
                    traceback.tb_frame.clear()
            traceback = traceback.tb_next

        if current.__suppress_context__ or (
            isinstance(current, FactoryWagerError) and _was_caught_by_library(current.__context__)
        ):
            current.__context__ = None
        current = current.__cause__ or current.__context__


def _was_caught_by_library(error: BaseException | None) -> bool:
    """Whether the error was caught in a frame of this library."""
    traceback = None if error is None else error.__traceback__
    return traceback is not None and traceback.tb_frame.f_code.co_filename.startswith(_PACKAGE_DIR)
