"""Work out which variables a project needs, for `init` and `check --code`.  Nothing here finds a value."""
