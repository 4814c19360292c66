"""The `fw store` commands that create, unlock, rekey and repair the vault. Its engine is in ``stores/vault``."""
