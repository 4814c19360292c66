"""Credential helper protocols, one module per tool. The protocol modules do no I/O.

Each module turns a tool's input into a `CredentialRequest`, and the store's answer into the bytes and exit status that
the tool expects. To add a tool:

1. Write ``NAME.py`` in this package, with the functions of `interfaces.Tool`: ``reads``, ``question``, ``answer``,
   ``failed``. "Not found" and "the store could not be read" are different answers. A value that the protocol cannot
   carry is a `CorruptError` (`require_single_line` checks the usual rules), raised before a byte is written.
2. Add its name to `HELPER_TOOLS` in ``model/credential_request.py``.
3. If the tool requires a particular program name, add a line to ``cli/helpers.py`` and a script to
   ``pyproject.toml``; otherwise users configure ``fw helper NAME``.
4. Add a ``test_NAME.py`` that runs the tool itself, and a row to each integrate.md in docs/.

`lookup` does the rest: entries are named ``TOOL:[SCHEME://][USER@]PLACE``, in one service.
"""
