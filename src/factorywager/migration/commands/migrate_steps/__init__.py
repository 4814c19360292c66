"""The steps of `fw migrate`: which values move, where to, and what it prints."""
