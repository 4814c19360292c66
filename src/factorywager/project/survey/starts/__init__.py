"""Find the ways of starting an app that `fw run --` alone does not serve, such as containers and services.

These lead only to warnings; they never change how a secret is delivered.  Start at `search`.
"""
