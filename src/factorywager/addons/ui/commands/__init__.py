"""The command that opens the screen."""
