"""The `rotate` and `revoke` commands."""
