"""`import`: move the secrets of a project's dotenv files into the store, so that its programs behave as before.

Start at `batch`. `finding` lists the files, `choosing` picks the secrets, `planning` decides what happens to each,
`rewriting` edits the files, and `verifying` checks the result.
"""
