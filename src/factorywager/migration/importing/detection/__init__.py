"""Evidence of which programs load which dotenv files, one module for each kind of file that holds it.

Start at `search`.
"""
