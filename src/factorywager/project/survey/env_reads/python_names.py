"""Resolve ``os.environ[name]`` where ``name`` is a parameter or a loop variable."""

import ast
from collections.abc import Iterator, Mapping, Sequence

type PossibleValues = Sequence[tuple[ast.expr, bool]]  # each with whether it is in a call with further arguments


def find_possible_values(nodes: Sequence[ast.AST]) -> Mapping[ast.AST, PossibleValues]:
    """The values that each use of a parameter or of a loop's variable may have, as far as this file shows.

    Args:
        nodes: the file's nodes, outer ones first.
    """
    calls: dict[str, list[ast.Call]] = {}
    lists: dict[str, ast.expr] = {}
    for node in nodes:
        if isinstance(node, ast.Call) and (function := _get_function_name(node.func)):
            calls.setdefault(function, []).append(node)
        elif isinstance(node, ast.Assign) and isinstance(node.targets[0], ast.Name):
            lists[node.targets[0].id] = node.value
    values_by_use: dict[ast.AST, PossibleValues] = {}
    for node in nodes:
        for name, values in _find_bindings(node, calls, lists):
            values_by_use |= {use: values for use in ast.walk(node) if isinstance(use, ast.Name) and use.id == name}
    return values_by_use


def _find_bindings(
    node: ast.AST, calls: Mapping[str, Sequence[ast.Call]], lists: Mapping[str, ast.expr]
) -> Iterator[tuple[str, PossibleValues]]:
    """The names that a node gives to the code within it, and what they may stand for."""
    if isinstance(node, ast.FunctionDef | ast.AsyncFunctionDef | ast.Lambda):
        yield from _find_parameter_values(node, calls)

    # In `for name in ["HOST", "PORT"]`, or in such a comprehension, the name stands for each element.
    loops = [node] if isinstance(node, ast.For) else getattr(node, "generators", ())
    for loop in loops:
        if isinstance(loop.target, ast.Name):
            iterable = lists.get(loop.iter.id) if isinstance(loop.iter, ast.Name) else loop.iter
            yield loop.target.id, [(element, False) for element in getattr(iterable, "elts", ())]


def _find_parameter_values(
    function: ast.FunctionDef | ast.AsyncFunctionDef | ast.Lambda, calls: Mapping[str, Sequence[ast.Call]]
) -> Iterator[tuple[str, PossibleValues]]:
    """Yield each parameter with the positional arguments that it gets, such as "PORT" in ``require("PORT")``."""
    called_as = getattr(function, "name", "")  # a lambda has no name
    parameters = [parameter.arg for parameter in (*function.args.posonlyargs, *function.args.args)]
    if parameters[:1] in (["self"], ["cls"]):
        called_as = f"self.{called_as}"
        del parameters[0]

    for position, name in enumerate(parameters):
        values = []
        for call in calls.get(called_as, ()):
            if position < len(call.args):
                has_further_arguments = len(call.args) > position + 1
                values.append((call.args[position], has_further_arguments))
        yield name, values

    # Keyword arguments are not followed, but their parameters still hide an outer name.
    for parameter in function.args.kwonlyargs:
        yield parameter.arg, ()


def _get_function_name(function: ast.expr) -> str:
    """The name of a function, or of a method of the same object, after ``self.``; empty for others."""
    if isinstance(function, ast.Attribute) and getattr(function.value, "id", "") in ("self", "cls"):
        return f"self.{function.attr}"
    return function.id if isinstance(function, ast.Name) else ""
