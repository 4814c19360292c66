"""`factorywager.rotation.driver`, by its former name."""

from factorywager.addons.rotation.driver import Checking, Driver, Facts, Means

__all__ = ["Checking", "Driver", "Facts", "Means"]
