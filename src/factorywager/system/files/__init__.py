"""Files: reading, private files, atomic exchange, locks; the only package with ``O_*`` flags and ``errno`` tables."""
