"""The commands for other tools."""
