"""Reads of environment variables in source code, one module for each language.  No I/O.

::

    use.py         one read and its place
    quoting.py     a text with its comments and strings blanked, so that an expression sees code only
    languages.py   the reader of a file
"""
