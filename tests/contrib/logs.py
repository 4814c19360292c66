"""What a handler writes with `RedactingFilter`, beside what it writes without one."""

import io
import logging
import re
from collections.abc import Callable
from contextlib import redirect_stderr
from typing import Any

from factorywager.contrib.logging import RedactingFilter

# In two parts, or the lines of the tests in a traceback would have it too.
TOKEN = "made-up-" + "token-0815xyz"
PIN = 4711_0815
VALUES = {"API_TOKEN": TOKEN, "PIN": str(PIN)}

Write = Callable[[logging.Logger], Any]


def masked(text: str) -> str:
    return text.replace(TOKEN, "[masked:API_TOKEN]").replace(str(PIN), "[masked:PIN]")


def streaming(formatter: logging.Formatter | None = None) -> Callable[[io.StringIO], logging.Handler]:
    """Makes a `StreamHandler` with this formatter."""

    def make(out: io.StringIO) -> logging.Handler:
        handler = logging.StreamHandler(out)
        handler.setFormatter(formatter or logging.Formatter("%(levelname)s %(message)s"))
        return handler

    return make


def both(make: Callable[[io.StringIO], logging.Handler], write: Write) -> tuple[str, str]:
    """What is written without and with the filter, to stderr too; but for colours and addresses of objects."""
    return _written(make, write, is_filtered=False), _written(make, write, is_filtered=True)


def _written(make: Callable[[io.StringIO], logging.Handler], write: Write, *, is_filtered: bool) -> str:
    out = io.StringIO()
    handler = make(out)
    if is_filtered:
        handler.addFilter(RedactingFilter(VALUES))
    logger = logging.Logger("com.example.tool")
    logger.addHandler(handler)
    with redirect_stderr(out):
        write(logger)
    return bare(out.getvalue())


def bare(text: str) -> str:
    return re.sub("0x[0-9a-f]+", "0x", re.sub("\x1b\\[[0-9;]*m", "", text))


def fail(logger: logging.Logger) -> None:
    """Log an error with a cause and a note, whose frames have the values among their variables."""
    try:
        try:
            _fail({"tokens": [TOKEN], "pin": PIN})
        except LookupError as error:
            error.add_note(f"with {TOKEN}")
            raise ValueError(f"refused {TOKEN}") from error
    except ValueError:
        logger.exception("it failed")


def _fail(settings: dict[str, Any]) -> None:
    token = settings["tokens"][0]
    raise LookupError(len(token))
