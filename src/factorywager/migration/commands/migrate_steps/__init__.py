"""The steps of `fw secret migrate`: which values move, where to, and what it prints."""
