"""The commands `ssh` and `forward`."""
