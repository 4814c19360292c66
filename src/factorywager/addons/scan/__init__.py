"""Search files, git, archives, logs and processes for copies of stored values, and report them.

Start at `scan`. `files`, `repository` and `live` supply the bytes, `scanner` and `searcher` search them, and `proof`
builds the report of `fw audit prove`.
"""
