"""The driver for values that are generated locally."""

from factorywager.addons.rotation.drivers.generated import Generated

__all__ = ["Generated"]
