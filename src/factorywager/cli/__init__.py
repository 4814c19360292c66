"""The command line: options, output, `Session`, the daemon, and the core commands.

Start at `main`. It finds the command in `registry`, parses its `options`, runs it with a `session`, and prints its
result (`results`). Each group of commands is a subpackage with a ``commands`` folder.
"""
