"""The sources of a project's values, such as a store, a file or a command.

`source` is their interface, `sources` opens those that a manifest names, and `search` asks them in order.
"""
