"""`fw ui`: the terminal UI, which shows the overview and has a key for each action.

Start at `app`; `actions` has the command behind each key. Textual is imported only when `fw ui` runs.
"""
