"""Detect unknown secrets by their names, issuer prefixes, positions and appearance.

Each module looks only at a piece of text and the few bytes around it. There is no I/O. Start at `names` for
variable names, `tokens` for issuers' formats, and `heuristics` for the appearance of a value.
"""
