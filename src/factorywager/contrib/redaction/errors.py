"""`ExceptionCopier`: copies exceptions with secrets masked in their messages, variables and source lines.

Formatters write tracebacks in many ways: with or without variables, as text or as fields. So they get a real exception
with a real traceback. Each frame has the location and name of the original, and its own variables. These are read only
when a formatter asks for them, because turning an object into text may cost a database query.
"""

import ast
import linecache
from collections.abc import Iterator, Mapping
from functools import cached_property, lru_cache
from inspect import CO_COROUTINE, CO_GENERATOR
from itertools import islice
from traceback import format_exception
from types import CodeType, FrameType, TracebackType
from typing import TYPE_CHECKING, Any, Final, cast

from .objects import MaskedProxy, ObjectWalk, read_attributes, set_attributes, try_format

if TYPE_CHECKING:
    from . import Redactor

_MODULE_GLOBALS: Final = ("__name__", "__file__", "__loader__", "__spec__")
_DECORATOR: Final = "sensitive_variables_wrapper"
_PRIVATE: Final = "*" * 20  # as Django shows it


class ExceptionCopier:
    """Makes masked copies of the exceptions in one log record.

    Args:
        redactor: hides the values.
        walk: copies what the exceptions hold.
    """

    def __init__(self, redactor: Redactor, walk: ObjectWalk) -> None:
        self._redactor = redactor
        self._walk = walk
        self._made: dict[int, BaseException] = {}

    def copy_safely(self, error: BaseException, traceback: Any) -> BaseException:
        """Copy an exception with this traceback. If that fails, return one whose message is the masked traceback."""
        try:
            return self.error(error, traceback)
        except Exception:  # noqa: BLE001 - nothing may cost a line of the log, or show a value
            text = self._redactor.text("".join(format_exception(type(error), error, traceback)))
            return cast("BaseException", _make_proxy_exception(type(error), Exception, (text, text)))

    def error(self, error: BaseException, traceback: TracebackType | None) -> BaseException:
        """Copy an exception, its causes and this traceback, with secrets masked."""
        if id(error) in self._made:
            return self._made[id(error)]
        copy = self._copy_instance(error)
        copy.__context__ = error.__context__ and self.error(error.__context__, error.__context__.__traceback__)
        copy.__cause__ = error.__cause__ and self.error(error.__cause__, error.__cause__.__traceback__)
        copy.__suppress_context__ = error.__suppress_context__
        return copy.with_traceback(traceback and self._traceback(traceback))

    def _copy_instance(self, error: BaseException) -> BaseException:
        """Copy an exception as the same class, if the copy formats the same way."""
        kind = type(error)
        base: Any = next(ancestor for ancestor in kind.__mro__ if ancestor.__module__ == "builtins")
        text = self._redactor.text(try_format(str, error) or "")

        copy: Any
        try:
            if isinstance(error, BaseExceptionGroup):
                members = [self.error(member, member.__traceback__) for member in error.exceptions]
                copy = self._made[id(error)] = base.__new__(kind, self._redactor.text(error.message), members)
            else:
                copy = self._made[id(error)] = base.__new__(kind)
                copy.args = self._walk(error.args)
            self._fill(copy, error)
            if (try_format(str, copy) or "") == text:
                return cast("BaseException", copy)
        except TypeError:  # a class that is written in C
            pass

        texts = text, self._redactor.text(try_format(repr, error) or "")
        copy = self._made[id(error)] = _make_proxy_exception(kind, base, texts, error, self._redactor.within)
        self._fill(copy, error)
        return cast("BaseException", copy)

    def _fill(self, copy: Any, error: BaseException) -> None:
        # `obj` is any object that lacks an attribute, and formatters only list its names, to suggest another one.
        set_attributes(
            copy, {name: item if name == "obj" else self._walk(item) for name, item in read_attributes(error).items()}
        )

    def _traceback(self, traceback: TracebackType) -> TracebackType | None:
        steps = []
        step: TracebackType | None = traceback
        while step is not None:
            steps.append(step)
            step = step.tb_next
        copy = None
        for step in reversed(steps):
            source = _source(self._redactor, step.tb_frame)
            code, instruction = _make_code(step.tb_frame.f_code, step.tb_lasti, step.tb_lineno, source)
            copy = TracebackType(copy, _make_frame(self._redactor, code, step.tb_frame), instruction, step.tb_lineno)
        return copy


def _make_proxy_exception(kind: type, base: type, texts: tuple[str, str], *forwarding: Any) -> Any:
    """An exception whose class has the same name."""
    names = {
        "__module__": kind.__module__,
        "__qualname__": kind.__qualname__,
        "__reduce__": lambda self: (Exception, (str(self),)),  # no other process knows this class
    }
    proxy_type: Any = type(kind.__name__, (MaskedProxy, base), names)
    return proxy_type.make(texts, *forwarding)


@lru_cache(1024)
def _make_code(code: CodeType, instruction: int, line: int, source: str) -> tuple[CodeType, int]:
    """Return a code object with an instruction at the same source position, and that instruction."""
    line = max(line, 1)  # billiard writes -1 where it left frames out
    begin, end, column, end_column = next(islice(code.co_positions(), instruction // 2, None), (None,) * 4)
    if begin != line or end is None or column is None or end_column is None:
        begin, end, column, end_column = line, line, -1, -1
    elif isinstance(source, _MaskedSource):
        column, end_column = source.column(begin, column), source.column(end, end_column)
    first = min(getattr(code, "co_firstlineno", line), line)  # from which Python counts the lines of a code

    # Only a generator has a frame without being run, and only with `await` can a code with any variables make one.
    statement = ast.Expr(ast.Await(ast.Constant(None)))
    for node in ast.walk(statement):
        if isinstance(node, ast.stmt | ast.expr):
            node.lineno, node.end_lineno = begin - first + 1, end - first + 1
            node.col_offset, node.end_col_offset = column, end_column
    compiled = compile(ast.Module([statement], []), source, "exec", ast.PyCF_ALLOW_TOP_LEVEL_AWAIT, dont_inherit=True)
    compiled = compiled.replace(
        co_name=code.co_name,
        co_qualname=getattr(code, "co_qualname", code.co_name),
        co_firstlineno=first,
        co_flags=compiled.co_flags & ~CO_COROUTINE | _kind(code),
    )

    position = (begin, end, None, None) if column < 0 else (begin, end, column, end_column)
    return compiled, 2 * list(compiled.co_positions()).index(position)


def _kind(code: CodeType) -> int:
    """Django keeps the private variables of coroutines apart."""
    return getattr(code, "co_flags", 0) & CO_COROUTINE or CO_GENERATOR


def _make_frame(redactor: Redactor, code: CodeType, frame: FrameType) -> FrameType:
    """A frame of this code, with the names of another frame."""
    names = _MaskedGlobals(redactor, frame)
    if isinstance(code.co_filename, _MaskedSource):
        names.update(__loader__=code.co_filename, __spec__=None)
    generator = eval(code, names, _MaskedLocals(redactor, frame))  # noqa: S307 - runs nothing
    new_frame: FrameType = generator.cr_frame if _kind(code) == CO_COROUTINE else generator.gi_frame
    generator.close()
    return new_frame


class _MaskedLocals(Mapping[str, Any]):
    """The local variables of a frame, with secrets masked."""

    def __init__(self, redactor: Redactor, frame: FrameType) -> None:
        self._redactor = redactor
        self._frame = frame

    @cached_property
    def _items(self) -> Mapping[str, Any]:
        items = dict(getattr(self._frame, "f_locals", {}))  # billiard's frames, which Celery logs, may have none
        private = _find_sensitive_variables(self._frame)
        return {name: _PRIVATE if private == "__ALL__" or name in private else item for name, item in items.items()}

    def __getitem__(self, name: str) -> Any:
        return ObjectWalk(self._redactor, self._frame.f_code.co_names)(self._items[name])

    def __iter__(self) -> Iterator[str]:
        return iter(self._items)

    def __len__(self) -> int:
        return len(self._items)


def _find_sensitive_variables(frame: FrameType | None) -> Any:
    """Return the variables that Django's `sensitive_variables` hides. It marks a calling frame, which a copy lacks."""
    while frame is not None:
        if frame.f_code.co_name == _DECORATOR and _DECORATOR in frame.f_locals:
            return getattr(frame.f_locals[_DECORATOR], "sensitive_variables", ())
        frame = frame.f_back
    return ()


class _MaskedGlobals(dict[str, Any]):
    """The global variables of a frame.

    Only those of `_MODULE_GLOBALS` are listed; the others are there when asked for.
    """

    def __init__(self, redactor: Redactor, frame: FrameType) -> None:
        super().__init__({name: frame.f_globals[name] for name in _MODULE_GLOBALS if name in frame.f_globals})
        self._redactor = redactor
        self._frame = frame

    def __missing__(self, name: str) -> Any:
        return ObjectWalk(self._redactor, self._frame.f_code.co_names)(self._frame.f_globals[name])


class _MaskedSource(str):
    """A file name under which `linecache` has the file's masked lines. It is also the loader that Django and Sentry
    ask.

    It equals no other name, so other code still finds the file's real lines.
    """

    __hash__ = object.__hash__
    _redactor: Redactor
    _lines: list[str]

    def __eq__(self, other: object) -> bool:
        return self is other

    @classmethod
    def make(cls, name: str, redactor: Redactor, lines: list[str]) -> _MaskedSource:
        """For a file with these lines."""
        instance = cls(name)
        instance._redactor, instance._lines = redactor, [redactor.text(line) for line in lines]
        return instance

    def put(self) -> None:
        """Put the lines into `linecache`, which may have been emptied."""
        linecache.cache[self] = len(self._lines), None, self._lines, self

    def get_source(self, module: str) -> str:
        """The source, as a loader returns it (PEP 302)."""
        return "".join(self._lines)

    def column(self, line: int, column: int) -> int:
        """Map a column of the real line to the masked line, in bytes."""
        before = linecache.getline(str(self), line).encode()[:column].decode(errors="replace")
        return len(self._redactor.text(before).encode())


def _source(redactor: Redactor, frame: FrameType) -> str:
    """The name of a frame's file, or a `_MaskedSource` if the file has a value."""
    name, known = frame.f_code.co_filename, redactor.sources
    if name not in known:
        lines = linecache.getlines(name, frame.f_globals)
        known[name] = _MaskedSource.make(name, redactor, lines) if redactor.finds(["".join(lines)]) else name
    source = known[name]
    if isinstance(source, _MaskedSource):
        source.put()
    return source
