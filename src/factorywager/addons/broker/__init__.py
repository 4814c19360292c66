"""The broker: a local proxy that lets programs use credentials without seeing them.

A program gets placeholders. The broker replaces them with the real values in requests that the project's rules allow,
and forwards everything else unchanged. It runs as a separate process (`process.py`), or on Windows as a thread of `fw
run` (`thread.py`).

`fw agent run` enters at `brokered_run.py`. `proxy.py` accepts connections, and `http/exchange.py` applies the rules
to one request. The design is in docs/adr/0034-broker.md.
"""
