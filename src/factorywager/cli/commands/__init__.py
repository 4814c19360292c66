"""The `version` and `completion` commands. `registry.CommandModule` describes what a command's module contains."""
