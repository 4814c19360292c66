"""The tasks of Task, just and make, and what a command starts through them."""
