"""Reads of environment variables in source code, one module for each language.  No I/O.

::

    env_read.py    one read and its position
    quoting.py     blanks comments and strings, so that a regular expression sees only code
    languages.py   chooses the reader for a file
"""
