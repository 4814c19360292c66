"""The vault: one encrypted, transactional, multi-process file (docs/adr/0002-vault-engine.md).

Start at `store`. `engine` is the database, `wire` the formats, and `keys` obtains the master key.
"""
