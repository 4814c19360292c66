"""`fw project ssh` and `fw project forward`: serve chosen secrets on a Unix socket to another machine or a container.

The values are read once, before the connection starts (`collect`), so the server (`server`) never asks a store or a
person on behalf of the other side. The client is the store in ``stores/forwarded/``.
"""
