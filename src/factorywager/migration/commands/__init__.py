"""The `import`, `migrate` and `adopt` commands, with their prompts and reports."""
