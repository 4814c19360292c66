"""The daemon: a process with the modules preloaded, which forks for each read-only command (Linux).

Users start `client.c`. It asks the daemon unless FACTORYWAGER_READY=0, and executes the plain program if there is no
response. So on any rejection or failure, this code just exits without responding.

Start at `server`, then `worker`. The design is in docs/adr/0030-daemon.md.
"""
