"""JSON, TOML and YAML: find their values, and edit one without changing the rest of the text."""
