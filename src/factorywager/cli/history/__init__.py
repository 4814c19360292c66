"""`history`, `diff` and `restore`. Previous versions are kept by ``middleware/history``."""
