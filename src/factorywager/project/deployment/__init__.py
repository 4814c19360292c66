"""The values that a host gets, and those that it has. No host is contacted; that is the job of ``addons/push/``.

Start at `local_values`. `value_origins` says whose each value is, and `pushed_copies` finds hosts with an old one.
`profile_states` says whether a deployment that clones the repository gets its values.
"""
