"""Real servers and daemons, which tests start on loopback or on a private bus."""
