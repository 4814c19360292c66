"""The part of `fw run` that starts a command in the sandbox."""
