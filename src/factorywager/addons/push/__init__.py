"""`fw push`: send a project's secrets to hosting services, through their own CLIs.

Start at `commands/pushing.py`. `commands/plan.py` decides what to send, `hosts.py` describes each CLI, and `client.py`
runs it.
"""
