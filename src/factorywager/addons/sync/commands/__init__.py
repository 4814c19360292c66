"""The commands of `sync`."""
