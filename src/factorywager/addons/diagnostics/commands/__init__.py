"""The `doctor`, `status` and `checkup` commands."""
