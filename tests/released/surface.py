"""Print what the last release's manual lets Python programs use, as it is here: one fact a line, sorted.

    .venv/bin/python surface.py          in the root of a checkout, with pytest installed

`python.txt` in the release's directory is its own output, and `test_python_surface.py` says how today's may differ from
it.  This file also runs with the release's package, so it imports nothing but the standard library.
"""

import importlib
import inspect
import re
import tomllib
from annotationlib import Format, get_annotations
from collections.abc import Iterator
from enum import Enum
from pathlib import Path
from typing import Any

# What README.md and docs/ import, and what is in the sources that they link to; () is a whole module.
DOCUMENTED: dict[str, tuple[str, ...]] = {
    "factorywager": (),
    "factorywager.aio": (),
    "factorywager.blocking": (),
    "factorywager.contrib.account": (),
    "factorywager.contrib.django": (),
    "factorywager.contrib.dotenv": (),
    "factorywager.contrib.ipython": (),
    "factorywager.contrib.keyring": (),
    "factorywager.contrib.logging": (),
    "factorywager.contrib.redaction": (),
    "factorywager.errors": (),
    "factorywager.flow": ("Deadline", "Work"),
    "factorywager.flow.asynchronous": ("run",),
    "factorywager.flow.blocking": ("run",),
    "factorywager.flow.progress": ("Progress",),
    "factorywager.model.settings": ("Settings",),
    "factorywager.operations": ("Operations",),
    "factorywager.rotation.driver": (),
    "factorywager.rotation.drivers.generated": ("Generated",),
    "factorywager.stores.abilities": (),
    "factorywager.stores.memory": ("MemoryStore",),
    "factorywager.stores.registry": ("PROVIDERS",),
    "factorywager.stores.store": (),
    "factorywager.testing": (),
}

_PLAIN = (type(None), bool, int, float, str)


def surface(root: Path) -> list[str]:
    """Every fact about what the manual names, for the package in use and its checkout's root."""
    described: dict[object, str] = {}
    facts = {fact for module, names in DOCUMENTED.items() for fact in _module(module, names, described)}
    return sorted(facts | set(_package(root)))


def _module(module: str, names: tuple[str, ...], described: dict[object, str]) -> Iterator[str]:
    found = importlib.import_module(module)
    for name in names or _public(found):
        thing, path = getattr(found, name, None), f"{module}.{name}"
        if thing is None:
            continue
        if inspect.isclass(thing) or inspect.isfunction(thing):
            first = described.setdefault(thing, path)
            if first != path:
                yield f"{path}: as {first}"
                continue
        yield from _thing(path, thing, described)


def _public(module: Any) -> list[str]:
    """What the module declares: its ``__all__``, else its own classes, functions and constants."""
    if hasattr(module, "__all__"):
        return [*module.__all__]
    members = {name: getattr(module, name) for name in [*vars(module)]}  # `vars` has lazy names unresolved
    return [
        name
        for name, value in members.items()
        if not name.startswith("_")
        and name not in ("TYPE_CHECKING", "annotations")
        and not inspect.ismodule(value)
        and getattr(value, "__module__", module.__name__) == module.__name__
    ]


def _thing(path: str, thing: Any, described: dict[object, str]) -> Iterator[str]:
    if inspect.isclass(thing):
        yield from _class(path, thing, described)
    elif inspect.isfunction(thing):
        yield _call(path, thing)
    elif isinstance(thing, _PLAIN):
        yield f"{path} = {thing!r}"
    else:
        yield f"{path}: {type(thing).__name__}"


def _class(path: str, kind: type, described: dict[object, str]) -> Iterator[str]:
    yield f"{path}: class"
    for base in kind.__mro__[1:]:
        if base is not object and (base.__module__ == "builtins" or base in described):
            yield f"{path} is a {base.__name__}"
    if issubclass(kind, Enum):
        yield from (f"{path}.{each.name}{'' if ' ' in each.value else f' = {each.value!r}'}" for each in kind)
        return
    fields = getattr(kind, "__match_args__", ()) if issubclass(kind, tuple) else ()
    yield from (f"{path}[{at}] is {field}" for at, field in enumerate(fields))
    declared = set(get_annotations(kind, format=Format.STRING)) - set(dir(kind)) - set(fields)
    yield from (f"{path}.{name}" for name in declared if not name.startswith("_"))
    for name in ("__init__", *dir(kind)):
        owner = next(base for base in kind.__mro__ if name in vars(base))
        if owner is not kind and owner in described:
            continue
        if name == "__init__":
            if not getattr(kind, "_is_protocol", False):
                yield _call(path, kind)
        elif not name.startswith(("_", "test_")) and name not in fields and _is_ours(owner):
            yield from _member(f"{path}.{name}", inspect.getattr_static(kind, name), getattr(kind, name))
    if path.endswith(".FactoryWagerError"):  # its attributes are made with the object, and it is abstract
        from factorywager.errors import ConflictError

        yield from (f"{path}.{name}" for name in vars(ConflictError("text")) if not name.startswith("_"))


def _is_ours(kind: type) -> bool:
    return kind.__module__.startswith("factorywager")


def _member(path: str, declared: Any, found: Any) -> Iterator[str]:
    if callable(found) and not inspect.isdatadescriptor(declared):
        yield _call(path, found)
    elif isinstance(found, _PLAIN):
        yield f"{path} = {found!r}"
    else:
        yield path


def _call(path: str, function: Any) -> str:
    """How it is called: ``NAME(required, other=DEFAULT, *, named=…)``; a default that is no plain value is ``…``."""
    try:
        parameters = [each for each in inspect.signature(function).parameters.values() if each.name != "self"]
    except TypeError, ValueError:  # of a type in C
        return f"{path}()"
    texts: list[str] = []
    for each in parameters:
        if each.kind is each.KEYWORD_ONLY and "*" not in "".join(texts):
            texts.append("*")
        name = {each.VAR_POSITIONAL: f"*{each.name}", each.VAR_KEYWORD: f"**{each.name}"}.get(each.kind, each.name)
        texts.append(name if each.default is each.empty else f"{name}={_default(each.default)}")
    return f"{path}({', '.join(texts)})"


def _default(value: Any) -> str:
    return repr(value) if isinstance(value, _PLAIN) or value == () else "…"


def _package(root: Path) -> Iterator[str]:
    """The entry points, and the environment variables that their page and those of the stores have."""
    project = tomllib.loads((root / "pyproject.toml").read_text())["project"]
    groups = {"console_scripts": project["scripts"], **project["entry-points"]}
    yield from (f"entry point {group}: {name}" for group, names in groups.items() for name in names)
    yield from (f"extra: {name}" for name in project["optional-dependencies"])
    texts = re.findall(r"^\| (`.*?) \|", (root / "docs/reference/environment.md").read_text(), re.M)
    texts += [page.read_text() for page in sorted(root.glob("docs/stores/*.md"))]
    names = {name for text in texts for name in re.findall(r"`([A-Z][A-Z0-9]+(?:_[A-Z0-9]+)*_?)[`=]", text)}
    yield from (f"environment: {name}" for name in sorted(names))


if __name__ == "__main__":
    print(*surface(Path.cwd()), sep="\n")
