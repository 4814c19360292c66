"""Drop-in python-dotenv functions for .env files that contain references (``fw://SERVICE/NAME``) instead of secrets.

::

    from factorywager.contrib.dotenv import load_dotenv  # instead of: from dotenv import load_dotenv

They take the same arguments and find the file the same way as python-dotenv. References are resolved when the file is
read, including the commented-out ones that `fw import` and `fw secret migrate --replace` leave behind. To load the
variables declared in a manifest, use `factorywager.load`.
"""

import os
from contextlib import suppress
from functools import cached_property
from types import FunctionType
from typing import TYPE_CHECKING, Any, cast

from dotenv import find_dotenv, main

from factorywager.errors import BestPracticeWarning, FactoryWagerError, NotFoundError, warn
from factorywager.model.paths import identify_path
from factorywager.model.reference import is_reference
from factorywager.model.settings import DELIVERED_VARIABLE, HOOK_STATE, PROFILE, is_behind_broker, may_prompt
from factorywager.project.dotenv.layout import MAX_DOTENV_BYTES
from factorywager.system.files.reading import encode_variable, read_regular_file
lazy from factorywager.api.project import open_project
lazy from factorywager.flow import blocking
lazy from factorywager.formats.dotenv import find_commented_references
lazy from factorywager.model.op_references import describe_unresolved, has_op_reference
lazy from factorywager.operations import Operations, make_unlocker
lazy from factorywager.project.dotenv.delivery.loading import find_base_layout, read_imported
lazy from factorywager.project.dotenv.delivery.preloaded import disown_preloaded
lazy from factorywager.project.location import may_have_project
lazy from factorywager.project.nested_runs.inheritance import InheritedEnvironment, build_record_variables
lazy from factorywager.stores.registry import open_store_lazily

if TYPE_CHECKING:
    import builtins
    from collections.abc import Callable, Collection, Iterator

    from factorywager.flow import Flow
    from factorywager.project.resolver import Resolver


__all__ = ["dotenv_values", "find_dotenv", "load_dotenv"]


class _DotEnv(main.DotEnv):
    _preloaded: Collection[str] = ()  # what another loader has set from the file, and a profile may replace

    def dict(self) -> dict[str, str | None]:
        """The file's variables.

        Raises:
            NotFoundError: references lead to no entry; the message has every one.
            CorruptError, ArgumentValueError: a reference is malformed, or stands within a longer text.
            StoreError: the store failed.
        """
        return self._read

    def parse(self) -> Iterator[tuple[str, str | None]]:
        """The file's lines, with the imported secrets first, so that other lines can be built from them."""
        if self.encoding == "utf-8":  # an older python-dotenv reads a byte-order mark as part of the first name
            self.encoding: str | None = "utf-8-sig"
        yield from self._imported.items()
        yield from ((name, value) for name, value in super().parse() if name not in self._imported)

    def set_as_environment_variables(self) -> bool:
        """Set them, also where a reader that follows no references was first: ``flask run``, or an editor."""
        before = dict(os.environ)
        project, _ = self._project
        replaceable = self._list_replaceable(project)
        settings = () if project is None else project.list_settings()
        declared = () if project is None else project.manifest.declarations
        # A stream can be parsed only once. It has no `_raw` content.
        if replaceable and self._raw:
            self._unset_inherited(replaceable, settings=settings, declared=declared)

        written = super().dict()
        # An earlier reader, such as `flask run`, has expanded an imported secret's ${FW_…} reference to nothing.
        for name in self._imported:
            if os.environ.get(name) == "":
                del os.environ[name]

        try:
            resolved = self._read
        except BaseException:
            os.environ.update(before)
            raise

        values = {}
        for name, value in resolved.items():
            if value is None:
                continue
            # The caller's own TOKEN wins, unless it only repeats the file's text, such as fw://shop/token.
            if not self.override and os.environ.get(name, written[name]) != written[name]:
                continue
            # These are the project's values and the resolved references. python-dotenv sets the other lines below.
            if name in self._imported or name in settings or value != written[name]:
                values[name] = value

        # The record keeps a nested `fw run` from taking these values for the caller's own.
        if values:
            record = build_record_variables(values, project, settings)
            os.environ.update({**values, **record})
        return super().set_as_environment_variables()

    def _unset_inherited(self, replaceable: set[str], *, settings: Collection[str], declared: Collection[str]) -> None:
        """Unset the variables that `fw` has set and this file replaces, such as another project's DATABASE_URL."""
        for name, text in self.parse():
            is_from_project = name in self._imported or name in settings or name in self._preloaded
            has_replacement = is_from_project or (name not in declared and is_reference(text or ""))
            if has_replacement and name in replaceable:
                os.environ.pop(name, None)

    @property
    def _imported(self) -> builtins.dict[str, str]:
        return self._project[1]

    @cached_property
    def _project(self) -> tuple[Resolver | None, builtins.dict[str, str]]:
        """The closed resolver of the file's project, and the values that replace the file's."""
        is_selected = any(name in os.environ for name in (DELIVERED_VARIABLE, HOOK_STATE, PROFILE.variable))
        if not (self._has_references or (self._raw and is_selected)):
            return None, {}
        return blocking.run(self._read_project(os.path.abspath(self.dotenv_path or "")))

    def _read_project(self, path: str) -> Flow[tuple[Resolver | None, builtins.dict[str, str]]]:
        folder = os.path.dirname(path)
        if not (self._has_references or may_have_project(identify_path(folder))):
            return None, {}
        try:
            opened = yield from open_project({"directory": folder}, override=self.override, follows_modes=False)
        except FactoryWagerError as error:
            if self._has_references and not isinstance(error, NotFoundError):
                raise
            return None, {}
        with opened as resolver:
            if not (self._has_references or resolver.manifest.dotenvs):
                return resolver, {}
            if not self.override and find_base_layout(resolver, path) is not None:
                self._preloaded = disown_preloaded(resolver)
            taken = {name for name, _ in super().parse()}
            if not self.override:
                taken |= os.environ.keys() - self._list_replaceable(resolver)
            commented = [line.key for line in find_commented_references(self._raw) if line.key not in taken]
            values = yield from read_imported(resolver, path, commented, override=self.override)
        return resolver, values

    def _list_replaceable(self, resolver: Resolver | None) -> set[str]:
        """Return the variables that `fw` has set, and that this file replaces."""
        if resolver is None:
            inherited = InheritedEnvironment(os.environ)
            return inherited.replaceable - inherited.reusable.keys()
        inherited = resolver.inheritance
        has_profile = resolver.manifest.dotenvs and resolver.manifest.has_selected_profile
        if has_profile and find_base_layout(resolver, os.fspath(self.dotenv_path or "")) is None:
            return inherited.replaceable - inherited.reusable.keys()  # such a file does not follow the profile
        return inherited.replaceable

    @cached_property
    def _has_references(self) -> bool:
        return b"fw://" in self._raw or b"FW_" in self._raw

    @cached_property
    def _raw(self) -> bytes:
        with suppress(OSError):  # python-dotenv reports it, or reads a stream
            return read_regular_file(identify_path(self.dotenv_path or ""), MAX_DOTENV_BYTES)
        return b""

    @cached_property
    def _read(self) -> builtins.dict[str, str | None]:
        values = {**super().dict(), **self._imported}  # a secret's own ${…} is not expanded
        wanted = {
            encode_variable(name): encode_variable(value)
            for name, value in values.items()
            if value and (self.override or os.environ.get(name, value) == value)  # what stays as it is needs no store
        }
        if any(b"op://" in value for value in wanted.values()):
            _warn_of_op(wanted)
        for name, value in _resolve_references(wanted).items():
            values[os.fsdecode(name)] = os.fsdecode(value)
        return values


def _warn_of_op(variables: dict[bytes, bytes]) -> None:
    if names := [os.fsdecode(name) for name, value in variables.items() if has_op_reference(os.fsdecode(value))]:
        warn(f"{describe_unresolved(names, 'the .env file')}; run `fw import`, or use `op run`", BestPracticeWarning)


def _resolve_references(variables: dict[bytes, bytes]) -> dict[bytes, bytes]:
    """The values of the references among some variables."""
    from factorywager.running.references import find_references, resolve_references  # noqa: PLC0415 - freezegun would load it

    wanted = find_references(variables, "the .env file")
    if not wanted:
        return {}
    if is_behind_broker():  # the placeholders, or nothing
        return {name: os.fsencode(os.environ.get(os.fsdecode(name), "")) for name in wanted}
    operations = Operations(open_store_lazily(), interactive=may_prompt(), unlocker=make_unlocker(may_ask=may_prompt()))
    try:
        return blocking.run(resolve_references(operations, wanted))
    finally:
        operations.close()


def _with_references[F: Callable[..., Any]](function: F) -> F:
    """A function of python-dotenv that reads files with the class above.

    It stays python-dotenv's code, because `find_dotenv` begins beside the first caller that is not.
    """
    patched = FunctionType(
        function.__code__, {**vars(main), "DotEnv": _DotEnv}, function.__name__, function.__defaults__
    )
    patched.__doc__, patched.__annotations__ = function.__doc__, function.__annotations__
    return cast("F", patched)


load_dotenv = _with_references(main.load_dotenv)
dotenv_values = _with_references(main.dotenv_values)
