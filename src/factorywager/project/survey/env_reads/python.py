"""Python, by its own parser: ``os.environ``, pydantic's settings, django-environ, decouple, Click, this library, …

`find_notebook_reads` reads the code cells of Jupyter notebooks (nbformat 4).
"""

import ast
import json
import re
import warnings
from collections.abc import Collection, Iterator, Mapping, Sequence
from functools import cached_property
from typing import Any, Final

from .env_read import UPPERCASE_NAME, VARIABLE_NAME, EnvRead
from .python_names import PossibleValues, find_possible_values
from .quoting import LinePositions
from .settings_classes import TYPES, SettingsClasses

_METHODS: Final = {"get": 1, "pop": 1, "setdefault": 0, "__getitem__": 9}  # the argument after which it is optional
_TYPE_BY_READER_METHOD: Final = {  # the types of what django-environ's and environs' methods return
    "int": "int",
    "float": "float",
    "bool": "bool",
    "json": "json",
    "url": "url",
    "db": "url",
    "db_url": "url",
    **dict.fromkeys(
        ("str", "list", "tuple", "dict", "path", "log_level", "cache", "cache_url", "search", "search_url"), None
    ),
    **dict.fromkeys(("email", "email_url", "channels", "channels_url", "dj_db_url", "dj_cache_url"), None),
}
# the variables that django-environ's methods read without a name
_DEFAULT_VARIABLES: Final = {
    **dict.fromkeys(("db", "db_url"), "DATABASE_URL"),
    **dict.fromkeys(("cache", "cache_url"), "CACHE_URL"),
    **dict.fromkeys(("email", "email_url"), "EMAIL_URL"),
    **dict.fromkeys(("search", "search_url"), "SEARCH_URL"),
    **dict.fromkeys(("channels", "channels_url"), "CHANNELS_URL"),
}
# one of these is in every file with a read
_PREFILTER_WORDS: Final = (
    "environ",
    "getenv",
    "BaseSettings",
    "decouple",
    "envvar",
    "starlette",
    "factorywager",
    "dj_data",
    "expandvars",
)
_IN_TEXT: Final = re.compile(r"\$(?:\{(\w+)\}|(\w+))", re.ASCII)
# This library's functions that take declarations.
_LIBRARY_FUNCTIONS: Final = ("resolve", "resolve_all", "secret", "database")


def find_reads(text: str) -> Iterator[EnvRead]:
    """Every read; a file that is not Python has none."""
    if not any(word in text for word in _PREFILTER_WORDS):
        return
    try:
        with warnings.catch_warnings():
            warnings.simplefilter("ignore")  # the program's own escapes are not ours to report
            tree = ast.parse(text)
    except SyntaxError, ValueError, RecursionError, MemoryError:
        return
    nodes = list(ast.walk(tree))
    module = PythonModule(nodes)
    for node in nodes:
        yield from module.find_reads(node)


def find_notebook_reads(text: str) -> Iterator[EnvRead]:
    """Every read of a code cell, at its line of the file; lines for the shell and for magic are left out."""
    try:
        document = json.loads(text)
    except ValueError, RecursionError:
        return
    cells = document.get("cells", ()) if isinstance(document, Mapping) else ()
    if not isinstance(cells, list):
        return

    lines, offset = LinePositions(text), 0
    for cell in cells:
        if not isinstance(cell, Mapping) or cell.get("cell_type") != "code":
            continue
        line_numbers: list[int] = []
        source = _read_cell_lines(cell)
        for line in source:
            position = text.find(json.dumps(line)[1:-1], offset)
            if position < 0:
                position = text.find(json.dumps(line, ensure_ascii=False)[1:-1], offset)
            offset = max(offset, position)
            line_numbers.append(lines.line_and_column(offset)[0])

        code = "".join("pass\n" if line.lstrip().startswith(("%", "!")) else line for line in source)
        for use in find_reads(code):
            yield use._replace(line=line_numbers[use.line - 1])


def _read_cell_lines(cell: Mapping[str, Any]) -> list[str]:
    source = cell.get("source", "")
    text = "".join(map(str, source)) if isinstance(source, list) else str(source)
    return text.splitlines(keepends=True)


class PythonModule:
    """One file: its imports, by their names here, and its constants."""

    def __init__(self, nodes: Sequence[ast.AST]) -> None:
        self._nodes = nodes
        self._known: dict[str, str] = {}  # `environ` → `os.environ`
        self._constants: dict[str, str] = {}
        self._callers: dict[str, str] = {}  # functions that read, such as `env`, with the prefix of their names
        self._prefixes: dict[ast.AST, str] = {}  # the prefixes of the names in one call
        self._schemes: dict[str, dict[str | None, ast.expr]] = {}  # django-environ: Env(DEBUG=(bool, False))

        # Each pass needs the one before it: `import environ`, then `env = environ.Env()`, then `env.prefix = "X_"`.
        for node in nodes:
            self._record_import(node)
        for node in nodes:
            if isinstance(node, ast.Assign) and len(node.targets) == 1 and isinstance(node.targets[0], ast.Name):
                self._record_assignment(node.targets[0].id, node.value)
        self._callers |= {name: "" for name, dotted_name in self._known.items() if dotted_name == "decouple.config"}
        for node in nodes:
            if isinstance(node, ast.With):
                self._record_block_prefix(node)
            elif isinstance(node, ast.Assign):
                self._record_assigned_prefix(node)
        self._settings = SettingsClasses(self, nodes)

    def _record_import(self, node: ast.AST) -> None:
        if isinstance(node, ast.Import):
            for alias in node.names:
                # Without `as`, `import os.path` binds the name `os` to the package.
                module = alias.name if alias.asname else alias.name.partition(".")[0]
                self._known[alias.asname or module] = module
        elif isinstance(node, ast.ImportFrom):
            for alias in node.names:
                self._known[alias.asname or alias.name] = f"{node.module}.{alias.name}"

    def _record_assignment(self, name: str, value: ast.expr) -> None:
        if isinstance(value, ast.Constant) and isinstance(value.value, str):
            self._constants[name] = value.value
        elif isinstance(value, ast.Call):
            dotted_name = self.resolve_name(value.func)
            if dotted_name in ("environ.Env", "environs.Env", "starlette.config.Config"):
                keywords = {keyword.arg: self.resolve_text(keyword.value) for keyword in value.keywords}
                self._callers[name] = keywords.get("env_prefix") or keywords.get("prefix") or ""
                self._schemes[name] = {keyword.arg: keyword.value for keyword in value.keywords}
        elif self._is_environment(value):
            self._known[name] = self.resolve_name(value)

    def _record_block_prefix(self, block: ast.With) -> None:
        """Note the prefix of the calls in environs' ``with env.prefixed("X_"):``. Those of nested blocks add up."""
        for item in block.items:
            call = item.context_expr
            if not isinstance(call, ast.Call) or not call.args or self._find_reader_method(call) != "prefixed":
                continue
            prefix = self.resolve_text(call.args[0]) or ""
            for statement in block.body:
                for node in ast.walk(statement):
                    if isinstance(node, ast.Call):
                        self._prefixes[node] = self._prefixes.get(node, "") + prefix

    def _record_assigned_prefix(self, assignment: ast.Assign) -> None:
        """Note the prefix in django-environ's ``env.prefix = "X_"``."""
        target = assignment.targets[0]
        if isinstance(target, ast.Attribute) and target.attr == "prefix":
            reader = getattr(target.value, "id", "")
            if reader in self._callers:
                self._callers[reader] = self.resolve_text(assignment.value) or ""

    def _find_reader_method(self, node: ast.Call) -> str | None:
        """The method that is called on a reader such as `env`; empty if the reader itself is called."""
        function = node.func
        if isinstance(function, ast.Name) and function.id in self._callers:
            return ""
        receiver = function.value if isinstance(function, ast.Attribute) else None
        return (
            function.attr
            if isinstance(function, ast.Attribute) and getattr(receiver, "id", "") in self._callers
            else None
        )

    @property
    def imported(self) -> Collection[str]:
        return self._known

    def find_reads(self, node: ast.AST) -> Iterator[EnvRead]:
        if isinstance(node, ast.Subscript) and isinstance(node.ctx, ast.Load):
            if self._is_environment(node.value):
                yield from self._make_reads(node.slice, optional=False)
        elif isinstance(node, ast.Call):
            yield from self._find_call_reads(node)
        elif isinstance(node, ast.Compare) and isinstance(node.ops[0], ast.In | ast.NotIn):
            if self._is_environment(node.comparators[0]):
                yield from self._make_reads(node.left, optional=True)
        elif isinstance(node, ast.ClassDef):
            yield from self._settings.find_reads(node)

    def _find_call_reads(self, node: ast.Call) -> Iterator[EnvRead]:
        yield from self._find_option_reads(node)

        function = node.func
        dotted_name = self.resolve_name(function)
        reader_method = self._find_reader_method(node)
        if dotted_name in ("os.getenv", "os.getenvb"):
            yield from self._read_first_argument(node, optional=True)
        elif isinstance(function, ast.Attribute) and self._is_environment(function.value) and function.attr in _METHODS:
            # os.environ.get("PORT") never fails, whereas os.environ.pop("PORT") needs a default.
            optional = function.attr in ("get", "setdefault") or len(node.args) > _METHODS[function.attr]
            yield from self._read_first_argument(node, optional=optional)
        elif dotted_name == "os.path.expandvars":
            yield from self._find_expandvars_reads(node)
        elif reader_method == "":
            yield from self._find_reader_call_reads(node)
        elif reader_method in _TYPE_BY_READER_METHOD:
            yield from self._find_reader_method_reads(node, reader_method)
        elif dotted_name == "dj_database_url.config" and not node.args:
            yield EnvRead("DATABASE_URL", node.lineno, node.col_offset + 1, optional=True, type="url")
        elif dotted_name.startswith("factorywager.") and dotted_name.rpartition(".")[2] in _LIBRARY_FUNCTIONS:
            yield from self._find_library_reads(node)

    def _find_option_reads(self, node: ast.Call) -> Iterator[EnvRead]:
        """Click's or Typer's ``envvar="PORT"``. It is optional, because the command line may have the value."""
        for keyword in node.keywords:
            if keyword.arg == "envvar":
                for name in _list_elements(keyword.value):
                    yield from self._make_reads(name, optional=True)

    def _find_reader_call_reads(self, node: ast.Call) -> Iterator[EnvRead]:
        """``env("DEBUG")``, whose type and default may be in the constructor: ``Env(DEBUG=(bool, False))``."""
        scheme = self._find_scheme(node)
        scheme_type = TYPES.get(getattr(scheme[0], "id", "")) if scheme else None
        has_default = _has_default(node) or len(scheme) > 1
        yield from self._read_first_argument(node, optional=has_default, type=_find_cast(node) or scheme_type)

    def _find_reader_method_reads(self, node: ast.Call, method: str) -> Iterator[EnvRead]:
        """``env.int("PORT")``, or ``env.db()``, which reads DATABASE_URL without naming it."""
        has_default = _has_default(node)
        value_type = _TYPE_BY_READER_METHOD[method]
        yield from self._read_first_argument(node, optional=has_default, type=value_type)

        if node.args or _has_keyword(node, "var"):
            return
        if method in _DEFAULT_VARIABLES:
            variable = self._prefix(node) + _DEFAULT_VARIABLES[method]
            yield EnvRead(variable, node.lineno, node.col_offset + 1, has_default, value_type)

    def _find_library_reads(self, node: ast.Call) -> Iterator[EnvRead]:
        """``factorywager.resolve("API_KEY")``. With ``service=``, the argument names an entry, and no variable."""
        if not node.args or _has_keyword(node, "service"):
            return
        for name in _list_elements(node.args[0]):
            yield from self._make_reads(name, optional=False)

    def _find_scheme(self, node: ast.Call) -> list[ast.expr]:
        """The type and the default of a variable that the constructor got."""
        keywords = self._schemes.get(getattr(node.func, "id", ""), {})
        scheme = keywords.get(self.resolve_text(node.args[0])) if node.args else None
        return [] if scheme is None else _list_elements(scheme)

    def _find_expandvars_reads(self, node: ast.Call) -> Iterator[EnvRead]:
        """The variables in a text such as ``$NAME``, which stays as it is without the variable."""
        if not node.args:
            return
        text = self.resolve_text(node.args[0]) or ""
        for match in _IN_TEXT.finditer(text):
            yield EnvRead(match[1] or match[2], node.lineno, node.col_offset + 1, True)

    def _read_first_argument(self, node: ast.Call, *, optional: bool, type: Any = None) -> Iterator[EnvRead]:  # noqa: A002 - `EnvRead.type`
        named = next((keyword.value for keyword in node.keywords if keyword.arg in ("key", "var")), None)
        first = node.args[0] if node.args else named
        if first is not None:
            yield from self._make_reads(first, optional=optional, type=type, prefix=self._prefix(node))

    def _prefix(self, node: ast.Call) -> str:
        """The prefix that a library adds to the name in a call."""
        receiver = node.func.value if isinstance(node.func, ast.Attribute) else node.func
        return self._callers.get(getattr(receiver, "id", ""), "") + self._prefixes.get(node, "")

    def _make_reads(
        self,
        node: ast.expr,
        *,
        optional: bool,
        type: Any = None,  # noqa: A002 - `EnvRead.type`
        prefix: str = "",
    ) -> Iterator[EnvRead]:
        values = self._values.get(node) if isinstance(node, ast.Name) else None
        if values is None:
            values = [(node, False)]
            pattern = VARIABLE_NAME
        else:  # a parameter or a loop's variable
            pattern = UPPERCASE_NAME
        for value, has_default in values:
            name = self.resolve_text(value)
            if name is not None and pattern.fullmatch(name):
                yield EnvRead(prefix + name, value.lineno, value.col_offset + 1, optional or has_default, type)

    @cached_property
    def _values(self) -> Mapping[ast.AST, PossibleValues]:
        return find_possible_values(self._nodes)

    def resolve_text(self, node: ast.expr | None) -> str | None:
        """The text of an expression, if it is a literal or a constant."""
        if isinstance(node, ast.Constant) and isinstance(node.value, str | bytes):
            return node.value if isinstance(node.value, str) else node.value.decode("ascii", "replace")
        return self._constants.get(node.id) if isinstance(node, ast.Name) else None

    def resolve_name(self, node: ast.expr) -> str:
        """The dotted name of an expression, with its first part as the imports define it."""
        parts: list[str] = []
        while isinstance(node, ast.Attribute):
            parts.append(node.attr)
            node = node.value
        if not isinstance(node, ast.Name):
            return ""
        return ".".join([self._known.get(node.id, node.id), *reversed(parts)])

    def _is_environment(self, node: ast.expr) -> bool:
        return self.resolve_name(node) in ("os.environ", "os.environb")


def _list_elements(node: ast.expr) -> list[ast.expr]:
    """The elements of a literal list, or the expression itself."""
    return node.elts if isinstance(node, ast.List | ast.Tuple) else [node]


def _has_default(node: ast.Call) -> bool:
    return len(node.args) > 1 or _has_keyword(node, "default")


def _has_keyword(node: ast.Call, name: str) -> bool:
    return any(keyword.arg == name for keyword in node.keywords)


def _find_cast(node: ast.Call) -> str | None:
    for keyword in node.keywords:
        if keyword.arg == "cast" and isinstance(keyword.value, ast.Name):
            return TYPES.get(keyword.value.id)
    return None
