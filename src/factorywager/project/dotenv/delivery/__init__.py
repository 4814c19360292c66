"""Compute the variables that a program gets.

Callers use `deliver`. Start reading at `delivery`, which defines the terms.
`routing` decides whether to set a variable under its own name, and asks `started_command` what the command does.
`hook_delivery` serves a program that has started already, and `loading` one that loads its files through the library.
"""
