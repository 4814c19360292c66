"""The implementation of the library, shared by ``aio.py`` and ``blocking.py``.

Start at `secrets_base`, which has the methods of `Secrets` and `AsyncSecrets`. `project` has `load` and `resolve`.
"""
