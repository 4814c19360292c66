"""The public import path of `scan.scan`. The code is in ``addons/scan``."""
