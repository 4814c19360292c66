"""Parsers for the files in which developers keep credentials.

Each format has a module that turns bytes into `FoundValue` tuples.

`classification` proposes which of these values are secrets. There is no I/O.
"""
