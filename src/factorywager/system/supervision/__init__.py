"""Run a program as a child, with the signals, terminal and streams that it would have if run directly.

Start at `supervisor`, or at `windows_supervisor` for Windows.
"""
