"""The command line: options, output, `Session`, the daemon, and the core commands."""
