"""`factorywager.scan.scan`, by its former name."""

from factorywager.addons.scan.scan import Scope, scan

__all__ = ["Scope", "scan"]
