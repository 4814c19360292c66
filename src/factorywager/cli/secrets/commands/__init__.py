"""The commands for individual secrets, each in a module of its name, and their helpers."""
