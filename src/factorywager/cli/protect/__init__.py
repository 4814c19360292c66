"""The `protect` command, and recovery sheets.

Start at ``commands/protect.py``. The encryption and the passphrase prompt are in ``middleware/protection``.
"""
