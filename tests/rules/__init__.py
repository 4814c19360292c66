"""Every command means the same secret: the table of docs/rules.md, and random sequences of commands."""
