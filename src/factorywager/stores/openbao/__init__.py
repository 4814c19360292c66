"""The store for a KV engine of OpenBao or HashiCorp Vault. Start at `store`."""
