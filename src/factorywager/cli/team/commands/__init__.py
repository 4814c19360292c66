"""The commands of `team`."""
