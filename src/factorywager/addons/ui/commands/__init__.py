"""The `ui` command."""
