"""The current project of a command (`current`), and the commands that check or edit its manifest."""
