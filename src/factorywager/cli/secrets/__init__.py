"""The commands for individual secrets, such as set, get, list and delete, and the shortcuts with fixed names."""
