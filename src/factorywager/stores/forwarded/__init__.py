"""The read-only client of `fw project ssh` and `fw project forward`. The server is in ``addons/forwarding``."""
