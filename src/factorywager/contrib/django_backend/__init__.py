"""The ``ENGINE`` of a database whose URL is not available. Start at `base`."""
