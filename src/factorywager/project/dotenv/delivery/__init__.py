"""Compute the variables that a program gets.

Start at `delivery`, which defines the terms. It asks `routing` whether to set a variable under its own name.
`hook_delivery` serves a program that has started already, and `loading` one that loads its files through the library.
"""
