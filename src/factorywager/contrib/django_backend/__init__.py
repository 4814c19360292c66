"""The ``ENGINE`` of a database whose URL was not available when Django loaded its settings. Start at `base`."""
