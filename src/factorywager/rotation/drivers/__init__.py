"""Public import paths for built-in drivers. The code is in ``addons/rotation/drivers``."""
