"""The `import`, `migrate` and `adopt` commands, and `init`, `setup` and `check`, which reuse parts of an import."""
