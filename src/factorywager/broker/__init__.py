"""The broker: programs use credentials that they do not have.

A program gets placeholders.  The broker is a proxy on this machine, which puts a value into the requests that a rule of
the project allows, and passes everything else on as it is.  It is a process of its own (`process.py`), or on Windows a
thread of `run` (`thread.py`).
"""
