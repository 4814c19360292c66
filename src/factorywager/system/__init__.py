"""Access to the operating system: files, processes, sockets, HTTP and D-Bus.

Start at ``files/``, `processes` (run a program), `launch` (exec the command of `fw run`), `http` or ``bus/``.
"""
