"""The D-Bus wire protocol, with size limits and without I/O. Start at `message`."""
