"""Applications that carry their modules with them, as PyInstaller and its like build them."""

import ast
import inspect
import sys
from collections.abc import Iterable
from importlib import import_module
from types import ModuleType

import pytest

from factorywager.addons.rotation import drivers
from factorywager.errors import PlatformError
from factorywager.formats import registry as formats
from factorywager.stores import provider, registry
from factorywager.system.processes import python_argv


def _name_modules(providers: Iterable[provider.BuiltInProvider]) -> set[str]:
    return {each._store.partition(":")[0] for each in providers if isinstance(each._store, str)}


_NAMED = [
    (provider, _name_modules(provider.KEYRING_PROVIDERS)),
    (registry, _name_modules(each for each in provider.BUILT_IN if not each.native) - {"registry"}),
    (drivers, {name.replace("-", "_") for name in drivers.DRIVERS}),
    (formats, {getattr(each, "_general", each) for each in formats._FORMATS.values()}),
]


@pytest.mark.parametrize(("module", "named"), _NAMED, ids=["keyrings", "stores", "drivers", "formats"])
def test_dynamically_loaded_modules_have_static_imports_for_bundlers(module: ModuleType, named: set[str]) -> None:
    """These programs read the imports of a module, also those for type checkers."""
    seen = set()
    for node in ast.walk(ast.parse(inspect.getsource(module))):
        if isinstance(node, ast.ImportFrom) and node.level == 1:
            seen |= {node.module} if node.module else {alias.name for alias in node.names}
            seen |= {f"{node.module}.{alias.name}" for alias in node.names}  # modules of a subpackage
    assert named - seen == set()
    for name in named:
        import_module(f".{name}", module.__package__)


def test_python_argv_fails_in_a_frozen_application(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(sys, "frozen", True, raising=False)
    with pytest.raises(PlatformError):
        python_argv("-c", "pass")
