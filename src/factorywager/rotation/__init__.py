"""Public import paths for rotation drivers. The code is in ``addons/rotation``."""
