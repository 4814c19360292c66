"""Minimal clients for database servers and message brokers: just enough to log in and manage credentials."""
