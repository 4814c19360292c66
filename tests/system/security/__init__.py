"""Hostile folders, and other users of the machine."""
