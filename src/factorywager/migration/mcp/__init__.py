"""Move tokens out of the files that configure MCP servers, and start those servers through `fw run`.

Start at `planning`; `configs` lists the files.
"""
