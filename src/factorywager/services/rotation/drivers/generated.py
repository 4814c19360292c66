"""`factorywager.rotation.drivers.generated`, by its former name."""

from ....addons.rotation.drivers.generated import Generated

__all__ = ["Generated"]
