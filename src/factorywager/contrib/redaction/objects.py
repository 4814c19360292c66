"""`ObjectWalk`: copies any object with each secret replaced by a mask."""

from collections import OrderedDict, defaultdict, deque
from collections.abc import Callable, Collection, Iterable, Mapping
from contextlib import suppress
from enum import Enum
from itertools import islice
from operator import is_
from types import MemberDescriptorType
from typing import TYPE_CHECKING, Any, Final

if TYPE_CHECKING:
    from . import Redactor
    from .errors import ExceptionCopier

_MAX_OBJECTS: Final = 100_000  # objects that are searched one by one; a structure beyond them is searched as one text
_MAX_DEPTH: Final = 50  # structures within each other, likewise
_ITEMS: Final = 1_000  # of a mapping that is no dict, and may be endless
_SMALL: Final = 1_000  # a number below it has fewer digits than the shortest value that is hidden

# Where the classes of dataclasses, attrs, pydantic and msgspec keep their fields.
_FIELDS: Final = ("__dataclass_fields__", "__attrs_attrs__", "__pydantic_fields__", "__struct_fields__")


class MaskedProxy:
    """A proxy for an object, which masks secrets in its `str`, its `repr` and the attributes that it forwards.

    So a formatter that asks for ``record.request.META`` still gets it.
    """

    __texts = "", ""
    __of: Any = None
    __clean: Callable[[Any], Any] = str

    @classmethod
    def make(cls, texts: tuple[str, str], original: Any = None, clean: Callable[[Any], Any] = str) -> Any:
        """Create an object that returns these texts from `str` and `repr`."""
        proxy = cls.__new__(cls, texts[0]) if issubclass(cls, str) else cls.__new__(cls)
        proxy.__texts, proxy.__of, proxy.__clean = texts, original, clean
        return proxy

    def __str__(self) -> str:
        return self.__texts[0]

    def __repr__(self) -> str:
        return self.__texts[1]

    def __getattr__(self, name: str) -> Any:
        if name.startswith("__"):  # hooks of `copy`, `pickle` and others, which are for the object itself
            raise AttributeError(name)
        clean, value = self.__clean, getattr(self.__of, name)
        return (lambda *args, **options: clean(value(*args, **options))) if callable(value) else clean(value)

    def __getitem__(self, key: Any) -> Any:
        return self.__clean(self.__of[key])


class MaskedText(MaskedProxy, str):
    """A `MaskedProxy` that is a string, and that formatters can also write where they expect a number."""

    def __format__(self, form: str) -> str:
        try:
            return format(str(self), form)
        except ValueError:  # it was for a number, or a date
            return str(self)

    def __int__(self) -> int:
        return 0

    def __float__(self) -> float:
        return 0.0

    def __getitem__(self, key: Any) -> Any:
        return str(self)[key] if isinstance(key, int | slice) else super().__getitem__(key)

    def __reduce__(self) -> tuple[Any, ...]:
        return str, (str(self),)  # another process cannot ask the object, nor may it know this class


class ObjectWalk:
    """One pass over objects.  Those without values stay as they are, and cycles stay cycles.

    Args:
        redactor: hides the values.
        names: of attributes that loguru may write with a traceback's variables.  With them, every object is replaced
            that is neither data nor a structure of them.

    Attributes:
        must_copy: whether an object may not reach a formatter although no value was seen in it.
    """

    def __init__(self, redactor: Redactor, names: Collection[str] | None = None) -> None:
        self.must_copy = False
        self._redactor = redactor
        self._names = names
        self._left = _MAX_OBJECTS
        self._depth = 0
        self._copies: dict[int, tuple[Any, Any]] = {}  # by the identity of what was copied, which is kept alive
        self._errors: ExceptionCopier | None = None

    def __call__(self, value: Any) -> Any:
        kind = type(value)
        if kind is str:
            return self.text(value)
        if value is None or kind is bool or (kind is int and -_SMALL < value < _SMALL):
            return value
        if id(value) in self._copies:
            return self._copies[id(value)][1]

        self._left -= 1
        self._depth += 1
        try:
            clean = self._any(value)
        except Exception:  # noqa: BLE001 - an object that cannot be read, or a structure that cannot be copied
            clean = self._unreadable(value)
        self._depth -= 1
        self._copies[id(value)] = value, clean
        return clean

    def text(self, text: str) -> str:
        """The replacement of a text."""
        return self._redactor.text(text)

    def bytes(self, data: bytes) -> bytes:
        """The replacement of bytes."""
        return self._redactor.bytes(data)

    def error(self, error: BaseException, traceback: Any) -> BaseException:
        """The replacement of an exception with this traceback."""
        if self._errors is None:
            from .errors import ExceptionCopier  # noqa: PLC0415 - a circle

            self._errors = ExceptionCopier(self._redactor, self)
        return self._errors.copy_safely(error, traceback)

    def _any(self, value: Any) -> Any:
        is_structure = isinstance(value, dict | list | tuple | set | frozenset | deque)
        if self._depth > _MAX_DEPTH or (is_structure and len(value) > self._left):
            return self._object(value)

        match value:
            case str() | int() | float() | Enum():
                clean = self._object(value)
            case bytes() | bytearray() | memoryview():
                data = bytes(value)
                masked = self.bytes(data)
                clean = value if masked == data else type(value)(masked)
            case dict():
                clean = self._dict(value)
            case list():
                clean = self._list(value, list(value))
            case deque():
                clean = self._list(value, deque(value, value.maxlen))
            case tuple():
                clean = self._tuple(value)
            case set() | frozenset():
                members = list(value)
                items = list(map(self, members))
                clean = value if _are_identical(items, members) else type(value)(items)
            case BaseException():
                clean = self.error(value, value.__traceback__)
            case _:
                clean = self._record(value)
        return clean

    def _dict(self, value: dict[Any, Any]) -> Any:
        """Copy a dict as the same class (gunicorn's has a default for every key), without calling its hooks."""
        base: Any = OrderedDict if isinstance(value, OrderedDict) else dict
        copy = base.__new__(type(value))
        if isinstance(value, defaultdict):
            copy.default_factory = value.default_factory
        if hasattr(value, "__dict__"):
            vars(copy).update(vars(value))
        self._copies[id(value)] = value, copy

        is_same = True
        for name, item in base.items(value):
            clean_name, clean = self(name), self(item)
            is_same = is_same and clean_name is name and clean is item
            while clean_name is not name and base.__contains__(copy, clean_name):
                clean_name = f"{clean_name}'"  # two names may have the same value
            base.__setitem__(copy, clean_name, clean)
        return value if is_same else copy

    def _list(self, value: Any, copy: Any) -> Any:
        self._copies[id(value)] = value, copy
        for index, item in enumerate(value):
            copy[index] = self(item)
        return value if _are_identical(copy, value) else copy

    def _tuple(self, value: tuple[Any, ...]) -> Any:
        match value:
            case (type(), BaseException() as error, traceback) if traceback is None or hasattr(traceback, "tb_frame"):
                self.must_copy = True  # its variables are not read before a formatter asks for them
                copy = self.error(error, traceback)
                items = [type(copy), copy, copy.__traceback__]
            case _:
                items = list(map(self, value))
        if _are_identical(items, value):
            return value

        clean = tuple.__new__(type(value), items)
        set_attributes(clean, {name: self(item) for name, item in read_attributes(value).items()})
        return clean

    def _record(self, value: Any) -> Any:
        """Dataclasses and the like, which some formatters write field by field; or any other object."""
        kind = type(value)
        fields = next((getattr(kind, attribute) for attribute in _FIELDS if hasattr(kind, attribute)), ())
        names = {field if isinstance(field, str) else field.name for field in fields}
        items = read_attributes(value) if names else {}
        clean = {name: self(item) if name in names else item for name, item in items.items()}
        must_copy = not _are_identical(clean.values(), items.values())
        # A copy's `__del__` would close what both objects share.
        if must_copy and self._names is None and not hasattr(kind, "__del__"):
            copy = object.__new__(kind)
            set_attributes(copy, clean)
            if self._object(copy) is copy:
                return copy
        return self._object(value, must_copy=must_copy)

    def _object(self, value: Any, *, must_copy: bool = False) -> Any:
        """The object itself if it shows no secret, or else a stand-in with a masked `str` and `repr`."""
        # The default `__str__` calls `repr`, which need not run twice.
        as_str = try_format(str, value)
        has_default_str = getattr(type(value), "__str__", None) is object.__str__
        as_repr = as_str if has_default_str else try_format(repr, value)
        if as_str is None or as_repr is None:
            return self._unreadable(value)

        clean_str = self.text(as_str)
        clean_repr = clean_str if as_repr == as_str else self.text(as_repr)
        texts = clean_str, clean_repr

        # A formatter may write an enum's value or a mapping's items, even if neither text shows them.
        if isinstance(value, Enum):
            must_copy = must_copy or self(value.value) is not value.value
        elif isinstance(value, Mapping) and not isinstance(value, dict):
            keys_and_values = [part for item in islice(value.items(), _ITEMS) for part in item]
            must_copy = must_copy or not _are_identical(map(self, keys_and_values), keys_and_values)
        is_clean = texts == (as_str, as_repr) and not must_copy
        is_data = isinstance(value, str | int | float | Enum)

        if self._names is None:
            return value if is_clean else MaskedText.make(texts, value, self._redactor.within)

        # loguru also writes attributes of a traceback's variables, such as `user.password`, so only data stays.
        if is_clean and is_data:
            return value
        proxy = MaskedProxy.make(texts, value, self._redactor.within)
        attributes = getattr(value, "__dict__", {})
        vars(proxy).update({name: self(attributes[name]) for name in self._names if name in attributes})
        return proxy

    def _unreadable(self, value: Any) -> Any:
        """A text as Python writes it in tracebacks: the object's own methods fail, and the line would be lost."""
        self.must_copy = True
        return MaskedText.make((f"<unprintable {type(value).__name__} object>",) * 2)


class TextCollector(ObjectWalk):
    """Changes nothing, and lists the texts that a formatter could write.

    Attributes:
        texts: those that were seen.
    """

    def __init__(self, redactor: Redactor) -> None:
        super().__init__(redactor)
        self.texts: list[str | bytes] = []

    def text(self, text: str) -> str:
        self.texts.append(text)
        return text

    def bytes(self, data: bytes) -> bytes:
        self.texts.append(data)
        return data

    def error(self, error: BaseException, traceback: Any) -> BaseException:
        """With its causes, but without variables."""
        self._copies[id(error)] = error, error
        self._object(error)
        members = error.exceptions if isinstance(error, BaseExceptionGroup) else ()
        for related in (error.__cause__, error.__context__, getattr(error, "__notes__", None), *members):
            self(related)
        return error


def read_attributes(value: Any) -> dict[str, Any]:
    """An object's attributes, read without its own methods, which may ask a database."""
    slot_values = {}
    for kind in type(value).__mro__:
        for name, slot in vars(kind).items():
            if isinstance(slot, MemberDescriptorType):
                with suppress(AttributeError):  # it is empty
                    slot_values[name] = slot.__get__(value)
    return {**slot_values, **getattr(value, "__dict__", {})}


def set_attributes(target: Any, items: Mapping[str, Any]) -> None:
    """Give an object these attributes, in the same way."""
    for name, item in items.items():
        slot = next((vars(kind)[name] for kind in type(target).__mro__ if name in vars(kind)), None)
        if isinstance(slot, MemberDescriptorType):
            if item is None and slot.__objclass__.__module__ == "builtins":
                continue  # it has none: an OSError would write it
            with suppress(AttributeError, TypeError):  # it is read-only
                slot.__set__(target, item)
        else:
            vars(target)[name] = item


def try_format(function: Callable[[Any], str], value: Any) -> str | None:
    """The text that a formatter gets from `str` or `repr`; ``None`` if the object's own method fails."""
    try:
        return function(value)
    except Exception:  # noqa: BLE001 - the application's
        return None


def _are_identical(items: Iterable[Any], others: Iterable[Any]) -> bool:
    return all(map(is_, items, others))
