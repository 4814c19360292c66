"""The `verb` decorator: define a method once, for both the blocking and the asyncio facade."""

import functools
from collections.abc import Callable, Coroutine
from types import FunctionType
from typing import Any, Concatenate, get_args, get_origin, overload
lazy from annotationlib import Format, get_annotations
lazy from inspect import markcoroutinefunction

from factorywager.errors import understood

from . import blocking
from .blocking import scrub_error
from .request import Flow
lazy from . import asynchronous


# The mix-ins for a facade whose verbs block, and for one whose verbs return awaitables. They have no docstrings,
# because editors would show those in place of the facade's own.
class Blocking:
    _drive = staticmethod(blocking.run)

    def __init_subclass__(cls) -> None:
        super().__init_subclass__()
        _bind_verbs(cls)


class Asynchronous:
    @staticmethod
    def _drive[T](flow: Flow[T]) -> Coroutine[Any, Any, T]:
        return asynchronous.run(flow)

    def __init_subclass__(cls) -> None:
        super().__init_subclass__()
        _bind_verbs(cls)


class verb[**P, T]:  # noqa: N801 - a decorator, read as one
    """Decorates a method that checks its arguments and returns a flow.

    In both facades, the arguments are checked when the method is called. The flow runs later, in the driver.
    """

    def __init__(self, method: Callable[Concatenate[Any, P], Flow[T]]) -> None:
        self.method = method
        functools.update_wrapper(self, method)  # type: ignore[arg-type]

    # What a type checker sees; at run time `_bind_verbs` has put ordinary methods in the facades' place.
    @overload
    def __get__(self, instance: None, owner: type) -> Callable[Concatenate[Any, P], Flow[T]]: ...
    @overload
    def __get__(self, instance: Blocking, owner: type) -> Callable[P, T]: ...
    @overload
    def __get__(self, instance: Asynchronous, owner: type) -> Callable[P, Coroutine[Any, Any, T]]: ...
    def __get__(self, instance: Any, owner: type) -> Any:
        return self.method if instance is None else functools.partial(self.method, instance)


def _bind_verbs(facade: type[Blocking] | type[Asynchronous]) -> None:
    """Give ``facade`` an ordinary method for each verb it inherits: fast to call, and right in ``help()``."""
    for name in dir(facade):
        declared = _find_declaration(facade, name)
        if isinstance(declared, verb):
            method = _copy_for_facade(declared.method, facade, name)
            drive = _wrap_async if issubclass(facade, Asynchronous) else _wrap_blocking
            setattr(facade, name, drive(method, facade._drive))


def _find_declaration(owner: type, name: str) -> object:
    return next((vars(base)[name] for base in owner.__mro__ if name in vars(base)), None)


def _copy_for_facade(
    method: Callable[..., Any], facade: type[Blocking] | type[Asynchronous], name: str
) -> Callable[..., Any]:
    """Copy a method for the facade, so that errors, ``help()`` and signatures show the public name."""
    clone: Any = FunctionType(method.__code__, method.__globals__, name, method.__defaults__, method.__closure__)
    functools.update_wrapper(clone, method)
    del clone.__wrapped__
    clone.__kwdefaults__ = method.__kwdefaults__
    clone.__qualname__ = f"{facade.__name__}.{name}"
    clone.__module__ = facade.__module__
    clone.__annotate__ = functools.partial(_annotate_for_facade, method, facade)
    return clone  # type: ignore[no-any-return]


def _annotate_for_facade(method: Callable[..., Any], facade: type, form: int) -> dict[str, Any]:
    """Return a verb's annotations, with the facade's return type in place of `Flow`."""
    annotations = get_annotations(method, format=Format(form))
    returns = annotations.get("return")
    is_async = issubclass(facade, Asynchronous)
    if isinstance(returns, str):
        value = returns.removeprefix("Flow[").removesuffix("]")
        annotations["return"] = f"Coroutine[Any, Any, {value}]" if is_async else value
    elif get_origin(returns) is Flow:
        (kind,) = get_args(returns)
        annotations["return"] = Coroutine[Any, Any, kind] if is_async else kind  # type: ignore[valid-type]
    return annotations


def _wrap_async[T](method: Callable[..., Flow[T]], drive: Callable[[Flow[T]], Any]) -> Callable[..., Any]:
    """A method that returns a coroutine with the verb's name, which asyncio and its warnings show."""
    name, qualified = method.__name__, method.__qualname__

    @functools.wraps(method)
    def call(self: Any, *args: Any, **kwargs: Any) -> Any:
        try:
            flow = method(self, *args, **kwargs)
        except BaseException as error:
            args = kwargs = None  # type: ignore[assignment]
            scrub_error(error)
            if (translated := understood(error)) is error:
                raise
            raise translated from None
        coroutine = drive(flow)
        coroutine.__name__ = name
        coroutine.__qualname__ = qualified
        return coroutine

    return _mark_coroutine_function(call)


def _mark_coroutine_function[F: Callable[..., Any]](function: F) -> F:
    """Mark a function that returns coroutines as a coroutine function.

    Otherwise frameworks run it on a thread and drop its result, and `unittest.mock` replaces it with a mock whose
    results cannot be awaited.
    """
    return markcoroutinefunction(function)


def _wrap_blocking[T](method: Callable[..., Flow[T]], drive: Callable[[Flow[T]], Any]) -> Callable[..., Any]:
    @functools.wraps(method)
    def call(self: Any, *args: Any, **kwargs: Any) -> Any:
        try:
            flow = method(self, *args, **kwargs)
        except BaseException as error:
            args = kwargs = None  # type: ignore[assignment]
            scrub_error(error)
            if (translated := understood(error)) is error:
                raise
            raise translated from None
        args = kwargs = None  # type: ignore[assignment]  # what is passed as `str` must not be in an error's frames
        return drive(flow)

    return call
