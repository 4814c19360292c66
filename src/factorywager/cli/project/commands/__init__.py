"""The commands about a project's manifest."""
