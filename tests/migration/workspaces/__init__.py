"""Change a workspace in plaintext and in an imported copy, and compare what its apps get in each checkout.

`changes` has the rows, `authors` performs them, `team` has the checkouts, and `verdicts` compares them with plaintext.
"""
