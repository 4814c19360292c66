"""What the package needs from Python 3.15, for the 3.14 that runs under Wine. Delete this once Wine runs 3.15.

It adds `frozendict`, `sentinel` and lazy imports (PEP 810). A lazy import becomes a call that records its names.
Python looks up a missing global in ``__builtins__``, so each of the package's modules gets a mapping there that imports
on demand. `windows_python` makes every start of that Python import this file, also with ``-S``.
"""

import _frozen_importlib as bootstrap
import builtins
import sys

_LAZY_IMPORT = rb"(?m)^( *)lazy ((?:from \S+ )?import (?:\([^)]*\)|[^#\r\n]+))"
_ONLY_AST = 0x400  # ast.PyCF_ONLY_AST

_MappingProxyType = type(type.__dict__)
_ModuleType = type(sys)
_compile = builtins.compile
_init_module_attrs = bootstrap._init_module_attrs


def compile_with_lazy_imports(source, filename, mode, flags=0, *arguments, **options):
    """importlib, pytest, pip and `ast.parse` all end here. The rewritten source keeps its line numbers."""
    try:
        return _compile(source, filename, mode, flags, *arguments, **options)
    except SyntaxError as error:
        if not (error.text or "").lstrip().startswith("lazy "):
            raise

    import re

    data = source.encode() if isinstance(source, str) else source
    # A test that reads a syntax tree looks for import statements. But pytest, which names the file, runs its trees.
    is_only_read = flags & _ONLY_AST and filename == "<unknown>"
    replacement = rb"\1\2" if is_only_read else rb'\1__lazy_import__(r"""\2 """)'
    return _compile(re.sub(_LAZY_IMPORT, replacement, data), filename, mode, flags, *arguments, **options)


class LazyNames(dict):
    """A module's ``__builtins__``: its lazy names, and then the real builtins, which tests may replace."""

    def __init__(self, namespace):
        super().__init__(__lazy_import__=self.record)
        self.namespace = namespace
        self.statements = {}
        self.resolving = set()

    def record(self, statement):
        code = " ".join(line.partition("#")[0] for line in statement.splitlines())
        origin, _, aliases = f" {code}".partition(" import ")
        for alias in aliases.strip("() ").removesuffix(",").split(","):
            name = alias.split()[-1].partition(".")[0]
            self.statements.setdefault(name, []).append(f"{origin} import {alias}".lstrip())
            self.namespace.pop(name, None)  # `import a`, and then `lazy import a.b`

    def resolve(self, name):
        self.resolving.add(name)
        try:
            for statement in self.statements[name]:
                exec(statement, self.namespace)
        finally:
            self.resolving.discard(name)
        return self.namespace[name]

    def __missing__(self, name):
        return self.resolve(name) if name in self.statements else vars(builtins)[name]


class LazyModule(_ModuleType):
    """A module whose lazy names are attributes too."""

    def __getattr__(self, name):
        names = vars(self)["__builtins__"]
        # A package's `lazy from . import name` asks the package for that attribute again.
        if name not in names.statements or name in names.resolving:
            raise AttributeError(f"module {self.__name__!r} has no attribute {name!r}")
        return names.resolve(name)

    def __dir__(self):
        return list({*super().__dir__(), *vars(self)["__builtins__"].statements})


def init_module_attrs(spec, module, **options):
    if spec.name.partition(".")[0] == "factorywager":
        module.__builtins__ = LazyNames(vars(module))
        module.__class__ = LazyModule
    return _init_module_attrs(spec, module, **options)


class Sentinel:
    def __init__(self, name, /):
        self.__name__ = name

    def __repr__(self):
        return self.__name__


def make_frozendict(*items, **named):
    return _MappingProxyType(dict(*items, **named))


bootstrap._init_module_attrs = init_module_attrs
vars(builtins).update(compile=compile_with_lazy_imports, frozendict=make_frozendict, sentinel=Sentinel)
