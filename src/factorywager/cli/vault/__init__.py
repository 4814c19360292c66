"""`fw vault`: create, unlock, lock, rekey and repair the vault. Its engine is in ``stores/vault``."""
