"""A seeded week of a team with a bare remote, branches, worktrees and hosts, whose members follow `fw`'s advice.

The rules are the manual's promises. Nothing here may import the package's internals, or restate how `fw` keeps them.
"""
