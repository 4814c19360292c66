"""`fw push`: send a project's secrets to hosting services, through their own CLIs.

Start at `pushing.py`. `values.py` reads the profile, `destinations.py` checks where it would go, `plan.py` decides
what to send, `sending.py` asks the user, and `journal.py` keeps the record true. `hosts/` describes each CLI, and
`client.py` runs it.
"""
