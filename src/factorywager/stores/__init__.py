"""The secret stores: a package for each, their interface (``store.py``), and lookup by name (``registry.py``)."""
