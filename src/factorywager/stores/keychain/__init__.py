"""The store for the macOS Keychain. Start at `store`."""
