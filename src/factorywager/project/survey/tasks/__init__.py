"""The tasks of Task, just and make, and what a command starts through them.

Start at `task_runners`, or at `make_recipes` for make.
"""
