"""Differential tests: a project that uses `fw`, beside a copy that keeps its secrets in plaintext dotenv files.

The plaintext copy is the oracle, so nothing here may restate how `fw` decides what an app gets.
"""
