"""Optional features, one folder each. `get`, `set`, `delete`, `import` and `run` work without them."""
