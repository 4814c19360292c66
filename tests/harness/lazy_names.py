"""Resolve every lazy name of the package, as `help` and freezegun do, and print the failures.

python lazy_names.py [PACKAGE TO HIDE...]
"""

import importlib
import inspect
import sys
from pathlib import Path

SOURCES = Path(__file__).parents[2] / "src"


def main() -> None:
    sys.modules.update(dict.fromkeys(sys.argv[1:]))
    from factorywager.errors import UnavailableError

    for path in SOURCES.rglob("*.py"):
        if b"\nlazy " not in path.read_bytes():
            continue
        name = ".".join(path.relative_to(SOURCES).with_suffix("").parts).removesuffix(".__init__")
        try:
            module = importlib.import_module(name)
        except ImportError, UnavailableError:
            continue  # it needs an extra or another system
        try:
            inspect.getmembers(module)
        except Exception as error:
            print(name, repr(error))
    assert "factorywager.cli.main" in sys.modules


if __name__ == "__main__":
    main()
