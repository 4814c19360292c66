"""Framework integrations. Each module imports its framework only when it is used.

No other package imports this one.
"""
