"""What a command line, and the package scripts that it calls, will start.

Start at `command_steps`.
"""
