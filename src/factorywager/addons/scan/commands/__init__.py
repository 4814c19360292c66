"""The `scan` and `prove` commands."""
