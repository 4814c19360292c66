"""``python -m factorywager``: the command line."""

from .cli.main import program

program()
