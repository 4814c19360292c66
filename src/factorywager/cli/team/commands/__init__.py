"""The `team` commands."""
