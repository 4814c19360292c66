"""The start hooks: a program that runs from your checkout gets its secrets as it starts, unless it is an installer.

`node.py` and `python.py` install and remove them. A hook decides only whether to ask; `running/changes.py` answers.
"""
