"""The prompts, jobs and report of `fw import`. ``migration/importing/`` plans what it changes."""
