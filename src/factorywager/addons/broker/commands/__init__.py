"""The `rule` and `mcp` commands, and the part of `fw run` that starts the broker."""
