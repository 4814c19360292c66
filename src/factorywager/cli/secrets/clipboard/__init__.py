"""Clipboard support: a helper process copies a value to the clipboard, and clears it later."""
