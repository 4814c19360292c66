"""The `run`, `export`, `env-file`, `inject` and `hook` commands."""
