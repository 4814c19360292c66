"""Checks of stores and entries: `doctor` and `status`."""
