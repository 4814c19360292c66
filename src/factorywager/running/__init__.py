"""Prepare the environment and files of a program that `fw run` starts, and mask secrets in its output."""
