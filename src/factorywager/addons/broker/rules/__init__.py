"""Suggest, add and remove a project's rules, and apply changed ones to a running broker."""
