"""The steps of `fw import --undo`. Start at `undo_import`; `undo_all` is ``--all``, and `import_keep` ``--only``."""
