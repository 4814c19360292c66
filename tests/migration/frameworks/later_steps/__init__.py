"""Follow each row of the frameworks table beyond the import: in plaintext, today, and with the last releases.

`scenarios` has the steps, `project_copy` performs them, and `verdicts` compares what the app got.
"""
