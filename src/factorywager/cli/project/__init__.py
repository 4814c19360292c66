"""The current project of a command (`current`), and the commands that explain, edit or trust its manifest."""
