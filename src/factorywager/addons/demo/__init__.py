"""`fw demo`: a tour that runs a newcomer's first commands on an example project. It is all in ``commands/``."""
