"""The store for another password manager, through its command line. Start at `store`."""
