"""Metadata about all entries, without values, for `fw status`, its HTML report and `fw ui`. Start at `builder`."""
