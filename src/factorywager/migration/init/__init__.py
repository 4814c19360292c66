"""Work out which variables a project needs, for `init` and `check --code`.  Nothing here finds a value.

Start at `discovery`. ``env_reads/`` finds the variables that source code reads.
"""
