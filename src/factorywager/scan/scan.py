"""Search for plaintext copies of secrets."""

from factorywager.addons.scan.scan import Scope, scan

__all__ = ["Scope", "scan"]
