"""The store for Infisical. Start at `store`."""
