"""The records of past imports and migrations. `migration` writes them; `delete`, `purge` and hints only read them."""
