"""What the core knows of the start hooks, which give a Node or Python program its secrets without `fw run`.

`switches.py` turns them off for a command, and `checkouts.py` says where they may ask. `running/changes.py` answers
them. The hooks themselves, and `fw integrate node` and `python`, are in `addons/integrations/start_hooks/`.
"""
