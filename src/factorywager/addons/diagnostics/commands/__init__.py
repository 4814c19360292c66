"""The commands `doctor` and `status`."""
