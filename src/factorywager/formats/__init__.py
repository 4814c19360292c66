"""Parsers for the files in which developers keep credentials.

Each format has a module that turns bytes into `FoundValue` tuples. `registry` lists them, `recognition` finds a
file's format, and `classification` proposes which values are secrets. There is no I/O.
"""
