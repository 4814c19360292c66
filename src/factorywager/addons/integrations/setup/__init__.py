"""Edit a tool's configuration files so that it gets credentials from the store, one module per tool.

`interfaces.Integrable` describes these modules, which write nothing. `integrations` reads the files, stores the values
that are removed from them, and writes them. `undo` works out how to revert from the files as they are now.
"""
