"""Framework integrations, one module each. A module imports its framework only when it is used.

No other package imports this one.
"""
