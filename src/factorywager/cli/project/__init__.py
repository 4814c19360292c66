"""The current project of a command, and the commands that check or edit its manifest."""
