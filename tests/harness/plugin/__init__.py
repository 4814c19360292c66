"""Hooks of the test run: seeds, sampling, the quick selection and reruns."""
