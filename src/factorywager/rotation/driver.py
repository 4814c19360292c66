"""The interface of a rotation driver."""

from factorywager.addons.rotation.driver import Checking, Driver, Facts, Means

__all__ = ["Checking", "Driver", "Facts", "Means"]
