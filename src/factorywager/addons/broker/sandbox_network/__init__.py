"""Bring a sandbox's connections and DNS queries to the broker, on Linux. Start at `network_sockets`."""
