"""Every example in the README and docs of the last release, and what that release did with it.

`pages.py` finds the examples, `plan.py` says what they need and which cannot run, `scripts.py` turns both into shell
scripts, `sandbox.py` runs a script, and `recording.py` saves the results in ``COMMIT/documented.json``.
"""
