"""`NamedTuple`: `typing.NamedTuple` to a type checker; at run time an equivalent that is faster to define.

`typing.NamedTuple` evaluates every annotation, which imports `annotationlib`, `ast` and each lazy name in them.
`collections.namedtuple` compiles a constructor and makes five functions for each class.  Here all functions are
inherited, which saves 10 % of the instructions of `factorywager get`.

Use this class in modules that are loaded on the way to a secret: by `get`, `run`, `export`, the shell hook, a
credential helper or the library's first read. Everywhere else, use `typing.NamedTuple`.
"""

from typing import TYPE_CHECKING
lazy from inspect import Parameter, Signature

if TYPE_CHECKING:
    from typing import NamedTuple as NamedTuple  # noqa: PLC0414 - exported
else:
    from collections import _tuplegetter  # what namedtuple's own fields are; a property reads four times as slowly
    from itertools import takewhile
    from types import CellType, FunctionType

    _VALUE_WITH_FAKE_GLOBALS = 2  # of `annotationlib.Format`

    class _Anything(dict):
        """A namespace in which every name, and every type expression of its names, is the namespace itself."""

        def _return_self(self, *_, **__):
            return self

        __getitem__ = __getattr__ = __call__ = __or__ = __ror__ = _return_self

    def _list_fields(namespace):
        """Return the annotated names of a class body, without evaluating what they are annotated with (PEP 749)."""
        code = namespace["__annotate_func__"].__code__
        anything = _Anything()
        annotate = FunctionType(code, anything, closure=(CellType(anything),) * len(code.co_freevars))
        return tuple(annotate(_VALUE_WITH_FAKE_GLOBALS))

    class _Signature:
        """The parameters of a constructor, for `help` and `inspect`."""

        def __get__(self, instance, owner):
            if owner.__new__ is not _TupleBase.__new__:
                raise AttributeError("a constructor of its own has its own signature")
            defaults = dict.fromkeys(owner._fields, Parameter.empty) | owner._field_defaults
            return Signature(
                [Parameter(name, Parameter.POSITIONAL_OR_KEYWORD, default=value) for name, value in defaults.items()]
            )

    def _complete_values(cls, values, named):
        """The values of all fields, which were given in order or by name, or have a default."""
        fields = cls._fields
        names = fields[len(values) :]
        try:  # without a loop in Python, because a loader's row has dozens of fields
            rest = [*map((cls._field_defaults | named).__getitem__, names)]
        except KeyError:  # one has neither
            rest = []
        if not all(map(names.__contains__, named)) or len(values) + len(rest) != len(fields):
            raise TypeError(f"{cls.__qualname__} takes one value for each of its fields: {', '.join(fields)}")
        return [*values, *rest]

    class _TupleBase(tuple):
        """The base class that provides the methods of every named tuple."""

        __slots__ = ()
        __signature__ = _Signature()

        def __new__(cls, /, *values, **named):
            missing = len(cls._fields) - len(values)
            if named or not 0 <= missing <= len(cls._last_defaults):
                values = _complete_values(cls, values, named)
            elif missing:
                values += cls._last_defaults[-missing:]
            return tuple.__new__(cls, values)

        @classmethod
        def _make(cls, values):
            instance = tuple.__new__(cls, values)
            if len(instance) != len(cls._fields):
                raise TypeError(f"Expected {len(cls._fields)} arguments, got {len(instance)}")
            return instance

        def _replace(self, /, **changes):
            instance = self._make(map(changes.pop, self._fields, self))
            if changes:
                raise TypeError(f"Got unexpected field names: {list(changes)!r}")
            return instance

        __replace__ = _replace  # for `copy.replace`

        def _asdict(self):
            return dict(zip(self._fields, self, strict=True))

        def __repr__(self):
            values = ", ".join(f"{name}={value!r}" for name, value in self._asdict().items())
            return f"{type(self).__name__}({values})"

        def __getnewargs__(self):
            return tuple(self)

    class _NamedTupleMeta(type):
        """The metaclass that turns a `NamedTuple` subclass into a subclass of `_TupleBase`."""

        def __new__(cls, name, bases, namespace):
            fields = _list_fields(namespace)
            defaults = {field: namespace[field] for field in fields if field in namespace}
            namespace.update({field: _tuplegetter(index, None) for index, field in enumerate(fields)})
            namespace["__slots__"] = ()
            namespace["_fields"] = namespace["__match_args__"] = fields
            namespace["_field_defaults"] = defaults
            last = takewhile(defaults.__contains__, reversed(fields))
            namespace["_last_defaults"] = tuple(defaults[field] for field in last)[::-1]
            return type(name, (_TupleBase,), namespace)

    NamedTuple = type.__new__(_NamedTupleMeta, "NamedTuple", (), {})
