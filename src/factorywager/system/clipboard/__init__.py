"""Clipboard support: a helper process (`keeper`) copies a value to the clipboard, and clears it later."""
