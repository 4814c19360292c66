"""Detect which programs load which dotenv files, with one module for each kind of file that is searched.

Start at `search`.
"""
