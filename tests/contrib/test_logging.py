"""No stored value gets into a log, through whichever part of a record it comes."""

import io
import json
import logging
import logging.config
import logging.handlers
from collections.abc import Callable, Iterator
from pathlib import Path
from queue import SimpleQueue
from threading import Thread

import pytest

from factorywager import Secret
from factorywager.contrib.logging import RedactingFilter
from factorywager.contrib.redaction import Redactor
from factorywager.testing import IsolatedSecrets

from . import logs
from .logs import PIN, both, fail, masked, streaming

TOKEN = "made-up/token of 密码 + 16 characters"
VALUES = {"API_TOKEN": TOKEN, "PIN": Secret("4711-0815"), "NUMBER": "47110815"}


@pytest.fixture
def log() -> Iterator[tuple[logging.Logger, io.StringIO]]:
    """A logger below the one whose handler has the filter."""
    stream = io.StringIO()
    handler = logging.StreamHandler(stream)
    handler.setFormatter(logging.Formatter("%(message)s %(user)s", defaults={"user": ""}))
    handler.addFilter(RedactingFilter(VALUES))
    parent = logging.getLogger("com.example")
    parent.addHandler(handler)
    parent.setLevel(logging.INFO)
    yield logging.getLogger("com.example.tool"), stream
    parent.removeHandler(handler)


def _raise(logger: logging.Logger) -> None:
    try:
        raise ValueError(TOKEN)
    except ValueError:
        logger.exception("it failed")


@pytest.mark.parametrize(
    "write",
    [
        lambda logger: logger.info(f"token {TOKEN}"),
        lambda logger: logger.info("token %s", TOKEN),
        lambda logger: logger.info("%(token)r", {"token": TOKEN}),
        lambda logger: logger.info("sent", extra={"user": TOKEN}),
        lambda logger: logger.info("sent", extra={"user": {"tokens": [TOKEN]}}),
        lambda logger: logger.info("failed", extra={"user": ValueError(TOKEN)}),
        lambda logger: logger.info(json.dumps(TOKEN)),
        lambda logger: logger.info(ValueError(TOKEN)),
        lambda logger: logger.info("sent", stack_info=bool(TOKEN), extra={"user": TOKEN}),
        _raise,
    ],
    ids=["text", "argument", "mapping", "extra", "structure", "error", "json", "message", "stack", "traceback"],
)
def test_secret_is_masked_in_any_part_of_a_record(
    log: tuple[logging.Logger, io.StringIO], write: Callable[[logging.Logger], None]
) -> None:
    logger, stream = log
    write(logger)
    assert "made-up" not in stream.getvalue()
    assert "[masked:API_TOKEN]" in stream.getvalue()


def test_records_without_secrets_are_unchanged(log: tuple[logging.Logger, io.StringIO]) -> None:
    logger, stream = log
    logger.info("%d of %s made-up, 4711", 3, "密码")
    assert stream.getvalue() == "3 of 密码 made-up, 4711 \n"
    try:
        raise ValueError("nothing secret")
    except ValueError:
        logger.exception("it failed")
    assert stream.getvalue().endswith("ValueError: nothing secret\n")


def test_logging_error_report_for_mismatched_format_arguments_masks_secrets(capsys: pytest.CaptureFixture[str]) -> None:
    handler = logging.StreamHandler()
    handler.addFilter(RedactingFilter(VALUES))
    handler.handle(logging.makeLogRecord({"msg": "token %s %s", "args": (TOKEN,)}))
    assert "('[masked:API_TOKEN]',)" in capsys.readouterr().err


def test_logging_error_report_for_a_failing_handler_masks_secrets(
    capsys: pytest.CaptureFixture[str], tmp_path: Path
) -> None:
    """`Handler.handleError` prints the exception that is being handled, which is the one to be logged."""
    handler = logging.FileHandler(tmp_path / "log", encoding="ascii")
    handler.addFilter(RedactingFilter(VALUES))
    logger = logging.Logger("com.example.tool")
    logger.addHandler(handler)
    try:
        raise ValueError(f"refused {TOKEN}")
    except ValueError:
        logger.exception("für alle")
    handler.close()
    report = capsys.readouterr().err
    assert "ValueError: refused [masked:API_TOKEN]" in report
    assert "UnicodeEncodeError" in report
    assert 'logger.exception("für alle")' in report
    assert TOKEN not in report


def test_redacting_filter_masks_the_manifests_secrets_but_not_its_non_secret_settings(
    isolated_secrets: IsolatedSecrets,
    tmp_path: Path,
    monkeypatch: pytest.MonkeyPatch,
    capsys: pytest.CaptureFixture[str],
) -> None:
    (tmp_path / "factorywager.toml").write_text(
        '[project]\nname = "com.example.shop"\n[secrets.STRIPE_KEY]\n[secrets.ABSENT]\nrequired = false\n'
        '[secrets.PORT]\nsecret = false\ndefault = "localhost:8000"\n'
    )
    monkeypatch.chdir(tmp_path)
    isolated_secrets.secrets.set("com.example.shop", "stripe-key", TOKEN)
    logging.config.dictConfig(
        {
            "version": 1,
            "disable_existing_loggers": False,
            "filters": {"redacted": {"()": "factorywager.contrib.logging.RedactingFilter"}},
            "handlers": {"console": {"class": "logging.StreamHandler", "filters": ["redacted"]}},
            "loggers": {"com.example.shop": {"handlers": ["console"]}},
        }
    )
    logging.getLogger("com.example.shop").warning("%s on localhost:8000", TOKEN)
    assert capsys.readouterr().err == "[masked:STRIPE_KEY] on localhost:8000\n"


def test_message_is_preformatted_only_if_masking_requires_it(log: tuple[logging.Logger, io.StringIO]) -> None:
    """Its arguments stay in any case, for formatters that read them."""
    logger, _ = log
    records: list[logging.LogRecord] = []
    logger.parent.handlers[0].emit = records.append  # type: ignore[union-attr, method-assign]
    logger.info("%s from %s", TOKEN, "alice")
    logger.info("%s%s 100%%", TOKEN[:9], TOKEN[9:])
    logger.info("%d of %d", 47110815, 3)
    assert [record.getMessage() for record in records] == [
        "[masked:API_TOKEN] from alice",
        "[masked:API_TOKEN] 100%",
        "[masked:NUMBER] of 3",
    ]
    assert (records[0].msg, records[0].args) == ("%s from %s", ("[masked:API_TOKEN]", "alice"))
    assert [len(record.args or ()) for record in records] == [2, 2, 2]


class BraceRecord(logging.LogRecord):
    """Formats its message with braces, as the cookbook of `logging` suggests."""

    def getMessage(self) -> str:
        return str(self.msg).format(*self.args or ())


def test_custom_log_record_classes_are_masked(log: tuple[logging.Logger, io.StringIO]) -> None:
    logger, stream = log
    for message, args in (("{} {:>4}", (TOKEN, 3)), ("{}{}", (TOKEN[:9], TOKEN[9:])), ("{:,d}", (47110815,))):
        logger.handle(BraceRecord("com.example.tool", logging.INFO, __file__, 1, message, args, None))
    assert stream.getvalue() == "[masked:API_TOKEN]    3 \n[masked:API_TOKEN] \n[masked:NUMBER] \n"


@pytest.mark.parametrize(
    ("style", "form"), [("%", "%(message)s %(id)d"), ("{", "{message} {id:d}"), ("$", "$message $id")]
)
def test_masking_works_with_every_formatter_style(style: str, form: str) -> None:
    plain, clean = both(
        streaming(logging.Formatter(form, style=style)),  # type: ignore[arg-type]
        lambda logger: logging.LoggerAdapter(logger, {"id": PIN}).info("sent %(a)s", {"a": logs.TOKEN}),
    )
    number = {"%": "0", "{": "[masked:PIN]", "$": "[masked:PIN]"}[style]
    assert clean == f"sent [masked:API_TOKEN] {number}\n"
    assert plain == f"sent {logs.TOKEN} {PIN}\n"


def test_redacting_filter_changes_a_logged_traceback_only_by_masking_secrets() -> None:
    plain, clean = both(streaming(), fail)
    assert clean == masked(plain) != plain

    class OneLine(logging.Formatter):
        def formatException(self, info: object) -> str:
            return repr(super().formatException(info))  # type: ignore[arg-type]

    plain, clean = both(streaming(OneLine()), fail)
    assert clean == masked(plain)
    assert clean.count("\n") == 2


def test_handlers_without_the_redacting_filter_get_the_unmodified_record() -> None:
    """On every version of Python: mail to the admins, or Sentry's handler."""
    logger, records = logging.Logger("com.example.tool"), []
    first, second = logging.StreamHandler(io.StringIO()), logging.Handler()
    first.addFilter(RedactingFilter(logs.VALUES))
    second.emit = records.append  # type: ignore[method-assign]
    logger.addHandler(first)
    logger.addHandler(second)
    error = ValueError(logs.TOKEN)
    logger.error("%s", logs.TOKEN, exc_info=error, extra={"user": [logs.TOKEN]})
    (record,) = records
    assert (record.args, record.user, record.exc_info[1]) == ((logs.TOKEN,), [logs.TOKEN], error)
    assert "[masked:API_TOKEN]" in first.stream.getvalue()
    assert logs.TOKEN not in first.stream.getvalue()


def test_later_filters_see_the_masked_record() -> None:
    def add_field(record: logging.LogRecord) -> bool:
        record.request = record.getMessage().upper()
        return "drop" not in record.getMessage()

    def make(out: io.StringIO) -> logging.Handler:
        handler = logging.StreamHandler(out)
        handler.setFormatter(logging.Formatter("%(message)s %(request)s"))
        handler.addFilter(RedactingFilter(logs.VALUES))
        handler.addFilter(add_field)
        handler.addFilter(RedactingFilter({"OTHER": "another-value"}))
        return handler

    _, clean = both(make, lambda logger: [logger.info(f"{logs.TOKEN} another-value{end}") for end in ("", " drop")])
    assert clean == "[masked:API_TOKEN] [masked:OTHER] [MASKED:API_TOKEN] ANOTHER-VALUE\n"


def test_queue_handler_and_memory_handler_receive_masked_records() -> None:
    queue: SimpleQueue[logging.LogRecord] = SimpleQueue()
    both(lambda out: logging.handlers.QueueHandler(queue), fail)
    plain, clean = queue.get(), queue.get()
    assert clean.getMessage() == masked(plain.getMessage())
    out = io.StringIO()
    memory = logging.handlers.MemoryHandler(10, target=logging.StreamHandler(out))
    memory.addFilter(RedactingFilter(logs.VALUES))
    logger = logging.Logger("com.example.tool")
    logger.addHandler(memory)
    fail(logger)
    memory.close()
    assert "ValueError: refused [masked:API_TOKEN]" in out.getvalue()
    assert logs.TOKEN not in out.getvalue()


def test_filter_on_a_logger_masks_its_handlers_output() -> None:
    out = io.StringIO()
    logger = logging.Logger("com.example.tool")
    logger.addFilter(RedactingFilter(logs.VALUES))
    logger.addHandler(logging.StreamHandler(out))
    logger.error("sent %s", logs.TOKEN)
    assert out.getvalue() == "sent [masked:API_TOKEN]\n"


def test_secrets_in_thread_and_logger_names_are_masked() -> None:
    formatter = logging.Formatter("%(name)s %(threadName)s %(message)s")

    def write(logger: logging.Logger) -> None:
        logger.name = f"client.{logs.TOKEN}"
        thread = Thread(target=logger.info, args=("a",), name=f"of {logs.TOKEN}")
        thread.start()
        thread.join()

    _, clean = both(streaming(formatter), write)
    assert clean == "client.[masked:API_TOKEN] of [masked:API_TOKEN] a\n"


def test_record_with_an_unprintable_object_is_still_logged() -> None:
    class Hostile:
        def __str__(self) -> str:
            raise RuntimeError

    _, clean = both(streaming(), lambda logger: logger.info("%s %s", Hostile(), logs.TOKEN))
    assert clean == "INFO <unprintable Hostile object> [masked:API_TOKEN]\n"


def test_failed_redaction_logs_a_placeholder_line(monkeypatch: pytest.MonkeyPatch) -> None:
    def fail(*_: object) -> None:
        raise MemoryError

    monkeypatch.setattr(Redactor, "finds", fail)
    formatter = logging.Formatter("%(levelname)s %(message)s %(user)s")
    _, clean = both(streaming(formatter), lambda logger: logger.info(logs.TOKEN, extra={"user": logs.TOKEN}))
    hidden = "(message hidden: redaction failed with MemoryError)"
    assert clean == f"INFO {hidden} {hidden}\n"
