"""Integrations with other tools: `helpers` answers their requests for credentials, and `setup` configures them.

`registry` finds a tool's modules, and ``model/credential_request.py`` lists the supported tools.
"""
