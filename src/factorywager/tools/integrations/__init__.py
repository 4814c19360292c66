"""Changes of a tool's own files that make it ask the store, a module for each tool.

`interfaces.Integrable` describes these modules, which write nothing.  `integrations` reads the files, stores the values
that leave them, and writes them.  `undoing` works out the way back from the files as they are now.
"""
