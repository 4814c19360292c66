"""`factorywager.operations`, by its former name."""

from factorywager.operations import Operations

__all__ = ["Operations"]
