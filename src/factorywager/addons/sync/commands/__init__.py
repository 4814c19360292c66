"""The `sync` commands."""
