"""Libraries whose formatters need more of a record than its message, each set up as its documentation shows."""

import inspect
import io
import json
import logging
import re
from typing import Any
from urllib.parse import urlsplit

import pytest
import structlog

from factorywager.contrib.logging import RedactingProcessor
from factorywager.contrib.redaction import Redactor

from .logs import PIN, TOKEN, VALUES, bare, both, fail, masked, streaming

pytestmark = pytest.mark.external


@pytest.mark.parametrize("use_colors", [False, True])
def test_uvicorn_logs_are_masked(use_colors: bool) -> None:
    """Its formatter for access needs five arguments; with colours, the other one reads a second message."""
    formatters = pytest.importorskip("uvicorn.logging")
    access = formatters.AccessFormatter(
        '%(levelprefix)s %(client_addr)s - "%(request_line)s" %(status_code)s', use_colors=use_colors
    )
    request = ("127.0.0.1:50000", "GET", f"/cb?token={TOKEN}", "1.1", 200)
    plain, clean = both(streaming(access), lambda logger: logger.info('%s - "%s %s HTTP/%s" %d', *request))
    assert clean == masked(plain) != plain

    default = formatters.DefaultFormatter("%(levelprefix)s %(message)s", use_colors=use_colors)
    extra = {"color_message": "Uvicorn running on \x1b[1m%s://%s:%d\x1b[0m"}
    plain, clean = both(
        streaming(default), lambda logger: logger.info("Uvicorn running on %s://%s:%d", "http", TOKEN, 80, extra=extra)
    )
    assert clean == masked(plain) != plain


def test_gunicorn_access_logs_are_masked() -> None:
    """Its arguments are a dict that has an answer for every name."""
    atoms = pytest.importorskip("gunicorn.glogging").SafeAtoms({"h": "::1", "r": f"GET /?token={TOKEN}", "s": 200})
    plain, clean = both(streaming(), lambda logger: logger.info('%(h)s "%(r)s" %(s)s %({x-request-id}i)s', atoms))
    assert clean == masked(plain) != plain
    assert TOKEN in atoms["r"]


def test_rich_tracebacks_with_locals_are_masked() -> None:
    from rich.console import Console
    from rich.logging import RichHandler

    plain, clean = both(
        lambda out: RichHandler(
            console=Console(file=out, width=200),
            rich_tracebacks=True,
            tracebacks_show_locals=True,
            tracebacks_width=190,
            show_time=False,
        ),
        fail,
    )
    assert "token = '[masked:API_TOKEN]'" in clean
    _has_no_value(plain, clean)


def test_python_json_logger_output_is_masked() -> None:
    formatter = pytest.importorskip("pythonjsonlogger.json").JsonFormatter("%(levelname)s %(message)s")
    plain, clean = both(streaming(formatter), fail)
    assert clean == masked(plain) != plain
    event = {"token": TOKEN, "of": {"user": ["alice", TOKEN]}}
    plain, clean = both(streaming(formatter), lambda logger: logger.info(event, extra={"url": urlsplit(f"/?{TOKEN}")}))
    assert json.loads(clean) == json.loads(masked(plain))
    assert clean != plain


STRUCTLOG = {
    "console": [structlog.dev.ConsoleRenderer(colors=False, exception_formatter=structlog.dev.plain_traceback)],
    "colours": [structlog.dev.ConsoleRenderer(colors=True)],
    "json": [structlog.processors.dict_tracebacks, structlog.processors.JSONRenderer()],
}


@pytest.mark.parametrize("renderers", STRUCTLOG.values(), ids=STRUCTLOG)
def test_standalone_structlog_output_is_masked(renderers: list[Any]) -> None:
    def write(*processors: Any) -> str:
        out = io.StringIO()
        fail(structlog.wrap_logger(structlog.PrintLogger(out), list(processors)).bind(token=TOKEN, ids={PIN}))
        return bare(out.getvalue())

    plain = write(*renderers[:-1], RedactingProcessor({}), renderers[-1])
    clean = write(*renderers[:-1], RedactingProcessor(VALUES), renderers[-1])
    _has_no_value(plain, clean)


@pytest.mark.parametrize("renderers", STRUCTLOG.values(), ids=STRUCTLOG)
@pytest.mark.parametrize("is_foreign", [False, True], ids=["structlog", "logging"])
@pytest.mark.parametrize("where", ["filter", "processor"])
def test_structlog_output_through_stdlib_logging_is_masked(renderers: list[Any], is_foreign: bool, where: str) -> None:
    """The formatter drops the record's own traceback, and needs a dict as its message."""

    def formatter(*processors: Any) -> logging.Formatter:
        meta = structlog.stdlib.ProcessorFormatter.remove_processors_meta
        return structlog.stdlib.ProcessorFormatter(processors=[meta, *processors])

    def write(logger: logging.Logger) -> None:
        wrap = structlog.stdlib.ProcessorFormatter.wrap_for_formatter
        fail(logger if is_foreign else structlog.wrap_logger(logger, [wrap]).bind(token=TOKEN, ids={PIN}))

    plain, clean = both(streaming(formatter(*renderers)), write)
    if where == "processor":
        clean_formatter = formatter(*renderers[:-1], RedactingProcessor(VALUES), renderers[-1])
        clean, _ = both(streaming(clean_formatter), write)
    _has_no_value(plain, clean)


def test_structlog_processor_masks_after_wrap_for_formatter() -> None:
    """The processor gets the arguments of a function of `logging`."""

    def write(logger: logging.Logger) -> None:
        processors = [structlog.stdlib.ProcessorFormatter.wrap_for_formatter, RedactingProcessor(VALUES)]
        fail(structlog.wrap_logger(logger, processors).bind(token=TOKEN))

    clean, _ = both(streaming(structlog.stdlib.ProcessorFormatter(processors=STRUCTLOG["colours"])), write)
    assert "made-up" not in clean
    assert "ValueError: refused [masked:API_TOKEN]" in clean


def test_structlog_processor_masks_after_the_console_renderer() -> None:
    """Colours then stand between the parts of a value."""
    out = io.StringIO()
    processors = [structlog.dev.ConsoleRenderer(colors=True), RedactingProcessor({"T": "made-up-123"})]
    try:
        raise ValueError("refused made-up-123")
    except ValueError:
        structlog.wrap_logger(structlog.PrintLogger(out), processors).exception("it failed")
    assert "made-up-123" not in bare(out.getvalue())
    assert "[masked:T]" in out.getvalue()


class InterceptHandler(logging.Handler):
    """That of loguru's documentation."""

    def emit(self, record: logging.LogRecord) -> None:
        from loguru import logger

        frame, depth = inspect.currentframe(), 0
        while frame and (depth == 0 or frame.f_code.co_filename == logging.__file__):
            frame, depth = frame.f_back, depth + 1
        logger.opt(depth=depth, exception=record.exc_info).log(record.levelname, record.getMessage())


def test_loguru_messages_and_tracebacks_are_masked() -> None:
    """It writes the variables in each line of source, with their attributes."""
    logger = pytest.importorskip("loguru").logger
    logger.remove()
    out = io.StringIO()
    logger.add(out, format="{level} {message} {extra}", diagnose=True, backtrace=True)

    plain, clean = both(lambda _: InterceptHandler(), fail)
    assert (plain, clean) == ("", "")
    plain, clean = bare(out.getvalue()).split("ERROR it failed")[1:]
    assert TOKEN in plain
    assert TOKEN not in clean
    assert "-> '[masked:API_TOKEN]'\n" in clean

    out.truncate(0)
    redactor = Redactor(VALUES)
    logger.configure(patcher=lambda record: record.update(redactor.within(record)))
    fail(logger.bind(user=TOKEN))
    logger.configure(patcher=lambda record: None)
    logger.remove()
    assert TOKEN not in out.getvalue()
    assert "ValueError: refused [masked:API_TOKEN]" in out.getvalue()


def test_sentry_events_are_masked() -> None:
    """An event has the variables of every frame, and with a mere message also those of the callers."""
    sentry_sdk = pytest.importorskip("sentry_sdk")
    from sentry_sdk.integrations.logging import EventHandler
    from sentry_sdk.transport import Transport

    events = []

    class Here(Transport):
        def capture_envelope(self, envelope: Any) -> None:
            events.append(envelope.get_event())

    redactor = Redactor(VALUES)
    options = {"dsn": "https://public@sentry.example.com/1", "transport": Here, "default_integrations": False}
    with sentry_sdk.new_scope() as scope:
        scope.set_client(sentry_sdk.Client(**options))
        both(lambda _: EventHandler(), fail)
        scope.set_client(sentry_sdk.Client(**options, before_send=lambda event, hint: redactor.within(event)))
        logger = logging.Logger("com.example.tool")
        logger.addHandler(EventHandler())
        logger.error("sent %s", TOKEN)
    plain, clean, message = events
    assert TOKEN in json.dumps(plain, ensure_ascii=False)
    for event in (clean, message):
        assert TOKEN not in json.dumps(event, ensure_ascii=False)
        assert str(PIN) not in json.dumps(event)
    (variables,) = [frame["vars"] for frame in clean["exception"]["values"][0]["stacktrace"]["frames"][-1:]]
    assert variables["token"] == "'[masked:API_TOKEN]'"


def test_sentry_span_names_are_masked() -> None:
    """Names and addresses in a trace do not pass `before_send`."""
    sentry_sdk = pytest.importorskip("sentry_sdk")
    from sentry_sdk.transport import Transport

    sent = []

    class Here(Transport):
        def capture_envelope(self, envelope: Any) -> None:
            sent.extend(item.get_bytes().decode() for item in envelope.items)

    redactor = Redactor(VALUES)
    options = {"dsn": "https://public@sentry.example.com/1", "transport": Here, "default_integrations": False}
    for hooks in ({}, {"before_send_span": lambda event, hint: redactor.within(event)}):
        with sentry_sdk.new_scope() as scope:
            scope.set_client(client := sentry_sdk.Client(**options, **hooks, traces_sample_rate=1))
            with sentry_sdk.traces.start_span(name=f"GET /?token={TOKEN}"):
                pass
            client.flush()
    plain, clean = sent
    assert f"GET /?token={TOKEN}" in plain
    assert "GET /?token=[masked:API_TOKEN]" in clean


def _has_no_value(plain: str, clean: str) -> None:
    """But the rest: the same words stand in lines of another width."""
    assert TOKEN in plain
    assert "made-up" not in clean
    assert str(PIN) not in clean
    assert _words(clean) == _words(masked(plain))


def _words(text: str) -> list[str]:
    return re.findall(r"\w+", text)
