"""Mocks of services and programs that cannot run in a test."""
