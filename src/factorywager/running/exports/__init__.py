"""Write names and values as other programs read them: shells, CI systems, containers.  No I/O.

`registry` lists the formats of `fw export`, and `hooks` has the shell hooks.
"""
