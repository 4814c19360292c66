"""Git in the sandbox: it works as it does outside, but cannot leave behind anything that git runs outside.

`layout` finds the repository. `private_copy` gives the command its own configuration and hooks, and `sweep` checks what
no mount can protect. `user_config` brings the user's settings in, and `worktrees` keeps new worktrees alive.
"""
