"""`protect`, the prompts that unlock protected secrets, and recovery sheets.

Start at ``commands/protect.py``. The encryption itself is in ``middleware/protection``.
"""
