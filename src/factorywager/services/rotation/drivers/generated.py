"""`factorywager.rotation.drivers.generated`, by its former name."""

from factorywager.addons.rotation.drivers.generated import Generated

__all__ = ["Generated"]
