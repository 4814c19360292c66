"""Prepare the environment and files of a program that `fw run` starts, and mask secrets in its output.

Start at ``commands/run.py``. `plan` works out what the program gets, and `execution` starts it. ``exports/`` has the
formats of `fw export` and the shell hooks.
"""
