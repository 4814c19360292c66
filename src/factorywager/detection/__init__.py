"""Detect unknown secrets by their names, issuer prefixes, positions and appearance.

Each module looks only at a piece of text and the few bytes around it. There is no I/O.
"""
