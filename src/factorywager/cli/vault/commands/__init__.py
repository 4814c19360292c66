"""The `vault` commands, except for `vault backup` and `vault restore`, which are in ``addons/backup``."""
