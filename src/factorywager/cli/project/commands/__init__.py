"""The `add`, `explain`, `allow`, `deny` and `schema` commands."""
