"""The store for 1Password, through its Connect server. Start at `store`."""
