"""The types that a manifest can require of a value: a number, a URL, a PEM key, …

Every message names the rule and never the value, nor a part of it; a length may be named.
"""
