"""The step after a command has changed values: did the change reach the app and the team? Start at `after_change`."""
