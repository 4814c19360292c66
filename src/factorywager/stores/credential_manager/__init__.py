"""The store for Windows Credential Manager, with the same entries as Bun. Start at `store`."""
