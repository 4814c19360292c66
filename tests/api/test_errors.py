"""The error hierarchy: codes, exit statuses and messages, and that it matches the diagram in its module's docstring."""

import copy
import inspect
import pickle
import re
import traceback

import pytest

from factorywager import errors
from factorywager.errors import (
    AmbiguousError,
    ArgumentTypeError,
    ArgumentValueError,
    FactoryWagerError,
    NotFoundError,
    PlatformError,
    StoreError,
)

ALL = [
    kind
    for kind in vars(errors).values()
    if inspect.isclass(kind) and issubclass(kind, FactoryWagerError) and kind.__module__ == errors.__name__
]
LEAVES = [kind for kind in ALL if kind.code]
ABSTRACT = [kind for kind in ALL if not kind.code]


@pytest.mark.parametrize("kind", ABSTRACT, ids=lambda kind: kind.__name__)
def test_abstract_errors_refuse_to_be_raised(kind: type[FactoryWagerError]) -> None:
    with pytest.raises(TypeError, match="abstract"):
        kind("message")


def test_codes_and_exit_statuses_are_distinct() -> None:
    codes = [kind.code for kind in LEAVES]
    assert len(set(codes)) == len(codes)
    statuses = [kind.exit_status for kind in LEAVES if issubclass(kind, StoreError)]
    assert len(set(statuses)) == len(statuses)
    assert all(2 < status < 64 for status in statuses)  # 1 and 2 are taken; 64 and up are sysexits(3) and signals


def test_module_docstring_lists_every_error_with_its_code_and_status() -> None:
    rows = re.findall(r"(\w+Error) +(?:\(\w+\) +)?(ERR_\w+) +(\d+)", errors.__doc__)
    assert {name: (code, int(status)) for name, code, status in rows} == {
        kind.__name__: (kind.code, kind.exit_status) for kind in LEAVES
    }


@pytest.mark.parametrize("kind", LEAVES, ids=lambda kind: kind.__name__)
def test_errors_survive_pickling_and_copying(kind: type[FactoryWagerError]) -> None:
    error = kind("it broke", hint="mend it", store="vault", service="com.example", name="token", native=-25308)
    for copied in (pickle.loads(pickle.dumps(error)), copy.deepcopy(error)):
        assert type(copied) is kind
        assert str(copied) == str(error) == "vault: com.example/token: it broke (code: -25308)"
        assert (copied.hint, copied.store, copied.service, copied.name, copied.native) == (
            "mend it",
            "vault",
            "com.example",
            "token",
            -25308,
        )


def test_an_error_rebuilt_from_its_args_keeps_the_whole_message() -> None:
    """Celery takes an error's class and arguments to the caller, and nothing else."""
    error = NotFoundError("there is no such entry", hint="look elsewhere")
    error.store, error.service, error.name = "vault", "com.example", "token"  # as the chain adds them later
    assert str(NotFoundError(*error.args)) == "vault: com.example/token: there is no such entry (look elsewhere)"


@pytest.mark.parametrize(
    ("where", "text"),
    [
        ({}, "it broke"),
        ({"store": "vault"}, "vault: it broke"),
        ({"service": "com.example"}, "com.example: it broke"),
        ({"store": "vault", "service": "com.example", "name": "token"}, "vault: com.example/token: it broke"),
        ({"native": 0}, "it broke (code: 0)"),
    ],
)
def test_the_message_names_the_store_and_the_entry(where: dict[str, object], text: str) -> None:
    assert str(PlatformError("it broke", **where)) == text


def test_errors_subclass_the_matching_builtin_exceptions() -> None:
    assert issubclass(ArgumentTypeError, TypeError)
    assert issubclass(ArgumentValueError, ValueError)
    assert issubclass(errors.DeadlineError, TimeoutError)
    assert issubclass(errors.NotFoundError, LookupError)
    assert issubclass(AmbiguousError, errors.ConflictError)
    assert not issubclass(ArgumentTypeError, StoreError)  # safe_get must not swallow a wrong call


def test_a_traceback_shows_the_hint_once() -> None:
    error = NotFoundError("there is no such entry", hint="look elsewhere", service="com.example", name="token")
    for one in (error, pickle.loads(pickle.dumps(error)), copy.copy(error)):
        shown = "".join(traceback.format_exception(one))
        assert shown.endswith("com.example/token: there is no such entry\nhint: look elsewhere\n")
        assert "hint" not in str(one)
        one.hint = "look here"
        assert "".join(traceback.format_exception(one)).endswith("no such entry\nhint: look here\n")
        one.hint = None
        assert "hint" not in "".join(traceback.format_exception(one))
        one.hint = "look elsewhere"
    assert "hint" not in "".join(traceback.format_exception(NotFoundError("there is no such entry")))


def test_the_command_line_prints_the_hint_once(command) -> None:
    done = command.fw("get absent", status=3)
    assert done.err.count("hint:") == 1
