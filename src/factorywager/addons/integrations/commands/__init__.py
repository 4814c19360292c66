"""The `integrate` and `helper` commands."""
