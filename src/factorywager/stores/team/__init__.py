"""The team store: a team's secrets in one encrypted file that is committed to git.

Start at `store`; `file` is the format. The design is in docs/adr/0025-team-file.md.
"""
