"""The team store: a team's secrets in one encrypted file that is committed to git."""
