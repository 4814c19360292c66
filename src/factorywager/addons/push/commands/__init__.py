"""The `push` command and its plan."""
