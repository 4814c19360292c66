"""Which repository a service belongs to. `guard` enforces it, `owners` has the records, and `claims` decides."""
