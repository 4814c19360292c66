"""python-dotenv's two parsers, without the rest of its package.

``import dotenv.parser`` first runs ``dotenv/__init__.py``, which imports logging, pathlib and tempfile. That would be a
fifth of what `load` costs. The parsers need none of it.
"""

import sys
from importlib import import_module
from importlib.machinery import PathFinder
from importlib.util import find_spec, module_from_spec
from types import ModuleType
from typing import TYPE_CHECKING


def _load_alone(name: str) -> ModuleType:
    """Run a module of the package. It is not put into `sys.modules`, so the program's own import works as ever."""
    package = None if "dotenv" in sys.modules else find_spec("dotenv")
    spec = package and PathFinder.find_spec(name, package.submodule_search_locations or [])
    if spec is None or spec.loader is None:  # the package is loaded already, or is not made of files
        return import_module(name)
    module = module_from_spec(spec)
    spec.loader.exec_module(module)
    return module


if TYPE_CHECKING:
    from dotenv import parser, variables
else:
    parser = _load_alone("dotenv.parser")
    variables = _load_alone("dotenv.variables")

__all__ = ["parser", "variables"]
