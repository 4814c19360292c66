"""The `lease` commands."""
