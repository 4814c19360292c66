"""`fw ui`: the terminal UI, which shows the overview and has a key for each action.

Only its command imports Textual.
"""
