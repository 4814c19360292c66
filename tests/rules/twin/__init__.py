"""A project that uses `fw`, beside a twin that keeps its secrets in plaintext dotenv files.

The twin is the oracle, so nothing here may restate how `fw` decides what an app gets.
"""
