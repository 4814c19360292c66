"""A project's team file, and the copies of its values in the user's own store.

Start at `copies`, which compares the two. `checkout` asks what the user has seen of the team on other branches.
"""
