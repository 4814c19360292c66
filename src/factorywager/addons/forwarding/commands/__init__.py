"""The `ssh` and `forward` commands."""
