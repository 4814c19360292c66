"""The store for Azure Key Vault. Start at `store`."""
