"""Other tools' credential files, each parsed as its tool does."""
