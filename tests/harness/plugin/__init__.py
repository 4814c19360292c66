"""Hooks of the test run: seeds, repetitions, the quick selection and reruns after a crash."""
