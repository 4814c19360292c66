"""The read-only store on the other side of `fw project ssh` and `forward`. Its server is ``addons/forwarding``."""
