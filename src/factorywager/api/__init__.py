"""The implementation shared by ``aio.py`` and ``blocking.py``."""
