"""The `audit` commands. The log itself is in ``middleware/audit``."""
