"""Mutation tests of the code that decides who gets a secret and whether one is lost. `.ci/mutate` runs them.

`areas` lists that code, `mutants` draws a sample of Cosmic Ray's changes to it, `reach` finds the tests that execute
each statement, and `trial` runs those tests against one change.
"""
