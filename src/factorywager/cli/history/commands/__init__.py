"""The `history`, `diff` and `restore` commands."""
