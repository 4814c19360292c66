"""The read-only store on the other side of `fw ssh` and `fw forward`. The server is in ``addons/forwarding/``."""
