"""Access to the operating system: files, processes, sockets, HTTP and D-Bus."""
