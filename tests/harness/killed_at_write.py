"""Run `fw`, and kill it at the Nth step of writing files: ``python -m harness.killed_at_write N ARGUMENTS``.

A file is replaced by flushing a draft, renaming it, deleting the old one and flushing the directory. So a kill at each
flush and deletion leaves every state that the disk can have.
"""

import os
import signal
import sys

from factorywager.cli.main import program


def kill_at_call(number, *names):
    calls = []

    def wrap(function):
        def call(*arguments, **keywords):
            calls.append(function)
            if len(calls) == number:
                os.kill(os.getpid(), signal.SIGKILL)
            return function(*arguments, **keywords)

        return call

    for name in names:
        setattr(os, name, wrap(getattr(os, name)))


if __name__ == "__main__":
    kill_at_call(int(sys.argv.pop(1)), "fsync", "fdatasync", "unlink")
    program()
