"""The `rule` and `mcp` commands."""
