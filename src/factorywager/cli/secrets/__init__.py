"""The commands for individual secrets, such as set, get, list and delete, and the shortcuts with fixed names.

Each has a module in ``commands/``. The other modules are what they share.
"""
