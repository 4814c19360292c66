"""The commands of `lease`."""
