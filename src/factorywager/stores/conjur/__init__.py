"""The store for CyberArk Conjur, whose variables hold the secrets. Start at `store`."""
