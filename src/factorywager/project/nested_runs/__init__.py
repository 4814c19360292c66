"""What a process inherits from an outer `fw run` or from the shell hook.

`delivery_record` and `hook_state` record what was set. With them, `inheritance` tells those variables from the user's
own, and `outer_choice` finds the outer profile and store.
"""
