"""The commands about single entries, one module each."""
