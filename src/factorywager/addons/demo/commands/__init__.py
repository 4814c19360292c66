"""The `demo` command and its example project."""
