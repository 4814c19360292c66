"""The `vault backup` and `vault restore` commands."""
