"""The texts that a program gets instead of its secrets. Start at `placeholder`."""
