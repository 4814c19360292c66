"""The commands for earlier versions of entries."""
