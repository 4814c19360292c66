"""`import --undo --all`: write what `run` delivers today into the project's files.

The resolver gives the values. An import's record only gives the spelling of a line whose value is still the same. The
files are written before anything is removed, so a run that is killed can be repeated.

::

    planning.py    the new content of each file; start here
    originals.py   the lines that get their text from before the import
    additions.py   the lines for variables that `run` delivers and no file has
    cleanup.py     the entries and manifests that are removed afterwards
"""
