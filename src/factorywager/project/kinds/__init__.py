"""The types that a manifest can require of a value: a number, a URL, a PEM key, …

`registry` lists them. Error messages name the rule and at most a length, never any part of the value.
"""
