"""`factorywager.rotation.driver`, by its former name."""

from ...addons.rotation.driver import Checking, Driver, Facts, Means

__all__ = ["Checking", "Driver", "Facts", "Means"]
