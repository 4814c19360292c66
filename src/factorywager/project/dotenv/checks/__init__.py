"""Find the lines that may give a program a wrong value, and word the warnings. Nothing here edits a file.

`missing_files` and `lost_entries` are one folder up, because the resolver needs them.
"""
