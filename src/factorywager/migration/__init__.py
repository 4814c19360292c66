"""Move secrets from files into a store, as a transaction, and adopt other programs' entries.

`import` (planned in ``importing/``) and `migrate` (planned in `plan`) share one `transaction` and one `undo`. Start at
`migrations`, which runs them.
"""
