"""The commands that look for copies of secrets."""
