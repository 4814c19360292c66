"""The commands that pass values to programs."""
