"""The project of a directory: its manifest, the sources of its values, and the programs that it may start.

Start at `project`, which loads the manifest, and `resolver`, which finds its values in ``sources/``. `inventory` lists
where they are, and `trust` records `fw allow`.

The tests are in tests/project/, except that tests/running/ checks the resolver's precedence through `fw run`: the
caller's variables, and nested runs.
"""
