"""`fw push`: send a project's secrets to hosting services, through their own CLIs.

Start at `pushing.py`. `plan.py` decides what to send, `sending.py` asks the user, `hosts.py` describes each CLI, and
`client.py` runs it.
"""
