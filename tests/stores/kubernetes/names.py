"""Names to store under, most of which Kubernetes does not allow."""

NAMES = ["shop", "com.example.shop", "Shop", "fw-shop", "a/b", "ü", "-", "a..b", ".", "..", "x" * 140]
