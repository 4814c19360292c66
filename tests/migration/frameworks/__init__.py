"""Each supported framework and library, as the real package, beside the same project in plaintext.

`rows.py` has the projects, and `cases.py` their dotenv files. `.ci/full frameworks` runs the table.
"""
