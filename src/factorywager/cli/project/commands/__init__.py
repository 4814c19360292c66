"""The `init`, `add`, `check`, `setup`, `explain`, `allow`, `deny` and `schema` commands."""
