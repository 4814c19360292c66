"""Integrations with other tools: `helpers` answers their requests for credentials, and `setup` configures them.

`registry` lists the supported tools.
"""
